// Converts filters, updates, sort orders and groupings to what the addon takes.
"use strict";

const { choice, invalid, tagOf, text, textOrBytes, texts, wholeNumber } = require("./arguments");
const { toJson } = require("./json");
const { checkOptions } = require("./signatures");

const AGGREGATES = { $count: 0, $sum: 1, $avg: 2, $min: 3, $max: 4 };
// Use in native/query_calls.cc.
const USES = { rows: 0, result: 1, change: 2 };

const isAbsent = (value) => value === undefined || value === null;

function objectText(value, use) {
  if (typeof value === "string") return text(value, `the ${use}`);
  if (tagOf(value) === "Object") return toJson(value, use);
  throw invalid(`the ${use} must be a string or an object`);
}

const filterText = (filter) => objectText(filter, "filter");
const updateText = (update) => objectText(update, "update");

// Takes "age", "-age", { age: -1 }, or an array of those.
function orderedFields(fields, name) {
  if (typeof fields === "string") return [fields];
  return [fields ?? []].flat().flatMap(/** @returns {any} */ (field) => {
    if (typeof field === "string") return field;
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

// The options that most queries lack, or undefined. Reading an object is slow for the addon.
function otherOptionsOf({ skip, fields, without, after, plan, collation, upsert, upsertKey }) {
  if (isAbsent(skip ?? fields ?? without ?? after ?? plan ?? collation ?? upsert ?? upsertKey)) {
    return undefined;
  }
  return {
    skip: wholeNumber(skip ?? 0, "skip"),
    fields: isAbsent(fields) ? undefined : texts(fields, "fields"),
    without: texts(without, "without"),
    after: text(after ?? "", "after"),
    plan: text(plan ?? "", "plan"),
    collation: text(collation ?? "", "collation"),
    upsert: Boolean(upsert),
    upsertKey: textOrBytes(upsertKey ?? "", "upsertKey"),
  };
}

// A query as the addon reads it. A cursor leaves the resume token here when it ends.
class Query {
  constructor(prefix, filter, options, limit = options?.limit ?? Infinity) {
    this.prefix = textOrBytes(prefix, "the prefix");
    this.filter = filterText(filter);
    this.limit = limit === Infinity || limit === -1 ? -1 : wholeNumber(limit, "limit");
    this.sort = isAbsent(options?.sort) ? undefined : orderedFields(options.sort, "sort");
    this.others = options ? otherOptionsOf(options) : undefined;
    this.resumeToken = "";
  }

  // Calls native.openQuery() or native.findOne().
  passTo(call, source, use) {
    return call(source, this.prefix, this.filter, this.limit, this.sort, this.others, use);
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
