// Converts filters, updates, sort orders and groupings to what the addon takes.
"use strict";

const { choice, invalid, tagOf, text, textOrBytes, texts, wholeNumber } = require("./arguments");
const { toJson } = require("./json");
const { checkOptions } = require("./signatures");

const AGGREGATES = { $count: 0, $sum: 1, $avg: 2, $min: 3, $max: 4 };
// Use in native/query_calls.cc.
const USES = { rows: 0, result: 1, change: 2 };

function objectText(value, use) {
  if (typeof value === "string") return text(value, `the ${use}`);
  if (tagOf(value) === "Object") return toJson(value, use);
  throw invalid(`the ${use} must be a string or an object`);
}

const filterText = (filter) => objectText(filter, "filter");
const updateText = (update) => objectText(update, "update");

// Takes "age", "-age", { age: -1 }, or an array of those.
function orderedFields(fields, name) {
  return [fields ?? []].flat().flatMap(/** @returns {object} */ (field) => {
    if (typeof field === "string") return { signed: field };
    if (tagOf(field) !== "Object") throw invalid(`${name} must name fields`);
    const signed = Object.keys(field).find((path) => /^-./.test(path));
    if (signed) throw invalid(`'${signed}' has two directions; give one, or write $['${signed}']`);
    return Object.entries(field).map(([path, direction]) => ({
      path,
      descending: choice(direction, `the direction of ${path}`,
        { "1": false, "-1": true, "asc": false, "desc": true }),
    }));
  });
}

// A query as the addon reads it. A cursor leaves the resume token here when it ends.
class Query {
  constructor(prefix, filter, options) {
    const given = options ?? {};
    this.prefix = textOrBytes(prefix, "the prefix");
    this.filter = filterText(filter);
    this.sort = orderedFields(given.sort, "sort");
    const limit = given.limit ?? Infinity;
    this.limit = limit === Infinity || limit === -1 ? -1 : wholeNumber(limit, "limit");
    this.skip = wholeNumber(given.skip ?? 0, "skip");
    this.fields = (given.fields ?? null) === null ? undefined : texts(given.fields, "fields");
    this.without = texts(given.without, "without");
    this.after = text(given.after ?? "", "after");
    this.plan = text(given.plan ?? "", "plan");
    this.collation = text(given.collation ?? "", "collation");
    this.upsert = Boolean(given.upsert);
    this.upsertKey = textOrBytes(given.upsertKey ?? "", "upsertKey");
    this.resumeToken = "";
  }
}

// Takes { by: "city", values: { people: { $count: {} }, age: { $avg: "age" } } }.
function groupingOf(grouping) {
  const { by, values = { count: { $count: {} } }, ...others } = grouping ?? {};
  if (tagOf(grouping ?? {}) !== "Object" || tagOf(values) !== "Object") {
    throw invalid('a grouping is an object, as in { by: "city", values: { age: { $avg: "age" } } }');
  }
  checkOptions("group", others, ["by", "values"]);
  const aggregates = Object.entries(values).map(([name, aggregate]) => {
    const members = Object.entries(aggregate ?? {});
    if (members.length !== 1) throw invalid(`${name} needs one operator, as in { $sum: "age" }`);
    const [[operator, field]] = members;
    const kind = choice(operator, `the operator of ${name}`, AGGREGATES);
    if (operator === "$count" && field !== "*" && Object.keys(field ?? {}).length > 0) {
      throw invalid("$count counts documents and takes {}; give a condition as the filter");
    }
    return { name, kind, field: operator === "$count" ? "" : text(field, `the field of ${name}`) };
  });
  return { by: texts(by, "by"), values: aggregates };
}

function indexOptionsOf(options) {
  const given = options ?? {};
  return {
    prefix: textOrBytes(given.prefix ?? "", "prefix"),
    fields: orderedFields(given.fields, "fields"),
    unique: Boolean(given.unique),
    sparse: Boolean(given.sparse),
    where: filterText(given.where ?? ""),
    collation: text(given.collation ?? "", "collation"),
    wait: given.wait !== false,
    ifNotExists: Boolean(given.ifNotExists),
  };
}

module.exports = { Query, USES, groupingOf, indexOptionsOf, updateText };
