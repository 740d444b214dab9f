// Converts filters, updates, sort orders and groupings to what the addon takes.
"use strict";

const { types } = require("node:util");
const { choice, invalid, knownOptions, tagOf, text, textOrBytes, texts, wholeNumber } =
  require("./arguments");

// The engine refuses far less; this limit ends a circular structure.
const MAXIMUM_DEPTH = 1000;
const AGGREGATES = { $count: 0, $sum: 1, $avg: 2, $min: 3, $max: 4 };
// Use in native/query_calls.cc.
const USES = { rows: 0, result: 1, change: 2 };
const NUMERIC_TEXT = /^-?\d+(\.\d+)?(e[+-]?\d+)?$/i;
const ORDERING_OPERATORS = ["$gt", "$gte", "$lt", "$lte", "$min", "$max"];
const typesWarnedOf = new Set();

function patternOf(expression) {
  const flags = expression.flags.replace(/[^ims]/g, "");
  return JSON.stringify((flags && `(?${flags})`) + expression.source);
}

// The toJSON() of decimal libraries returns text, in which "9.5" is greater than "20".
function warnIfNumericText(given, form) {
  const type = given.constructor?.name;
  if (typeof form !== "string" || !NUMERIC_TEXT.test(form) || typesWarnedOf.has(type)) return;
  typesWarnedOf.add(type);
  process.emitWarning(`The toJSON() of ${type} returns text, which does not compare as a number. ` +
    "Store and compare numbers, or JSON.rawJSON(digits).", { code: "ASHLAR_COMPARISON" });
}

// Object.entries() skips symbols, such as Sequelize's operators, and what a prototype has.
function requireVisibleMembers(object) {
  const isEnumerable = (name) => Object.prototype.propertyIsEnumerable.call(object, name);
  const symbol = Object.getOwnPropertySymbols(object).find(isEnumerable);
  if (symbol) throw invalid(`a filter cannot have the key ${String(symbol)}; write $or, $gt and so on`);
  const isEmpty = Object.keys(object).length === 0;
  const isCondition = ([name, member]) => name !== "__proto__" && (member.get ? isEmpty
    : member.enumerable && typeof member.value !== "function" && !Object.hasOwn(object, name));
  for (let at = object; (at = Object.getPrototypeOf(at)) && at !== Object.prototype;) {
    if (!Object.entries(Object.getOwnPropertyDescriptors(at)).some(isCondition)) continue;
    throw invalid("a filter's conditions must be its own properties, not getters or inherited ones");
  }
}

// Unlike JSON.stringify, this refuses what JSON cannot express. Dropping the member of
// { id: undefined } would make a filter match every document.
function toJson(given, isFilter, depth, isOrdered = false) {
  if (depth > MAXIMUM_DEPTH) throw invalid("the filter or update is circular or nested too deeply");
  const needsNumber = isOrdered || (isFilter && typeof given === "bigint");
  if (needsNumber && typeof given?.toJSON === "function") {
    warnIfNumericText(given, given.toJSON());
  }
  if (typeof given === "bigint") return String(given);
  if (isFilter && types.isRegExp(given)) return `{"$regex":${patternOf(given)}}`;
  if (types.isDate(given) && Number.isNaN(given.getTime())) throw invalid("the Date is invalid");
  const value = typeof given?.toJSON === "function" ? given.toJSON() : given;
  if (value === null || ["string", "boolean"].includes(typeof value) || Number.isFinite(value)) {
    return JSON.stringify(value);
  }
  if (Reflect.get(JSON, "isRawJSON")(value)) return value.rawJSON;
  const nested = (item, name) =>
    toJson(item, isFilter, depth + 1, isOrdered || ORDERING_OPERATORS.includes(name));
  if (Array.isArray(value)) return `[${Array.from(value, nested).join(",")}]`;
  const tag = tagOf(value);
  if (tag !== "Object") {
    const shown = typeof value === "number" || value === undefined ? value : `[object ${tag}]`;
    throw invalid(`a filter or update cannot contain ${shown}`);
  }
  if (isFilter) requireVisibleMembers(value);
  const members = Object.entries(value).map(([name, item]) => {
    const isPattern = name === "$regex" && types.isRegExp(item);
    return `${JSON.stringify(name)}:${isPattern ? patternOf(item) : nested(item, name)}`;
  });
  return `{${members.join(",")}}`;
}

function objectText(value, name, isFilter) {
  if (typeof value === "string") return value;
  if (tagOf(value) === "Object") return toJson(value, isFilter, 0);
  throw invalid(`${name} must be a string or an object`);
}

const filterText = (filter) => objectText(filter, "the filter", true);
const updateText = (update) => objectText(update, "the update", false);

// Takes "age", "-age", { age: -1 }, or an array of those.
function orderedFields(fields, name) {
  return [fields ?? []].flat().flatMap(/** @returns {object} */ (field) => {
    if (typeof field === "string") return { signed: field };
    if (typeof field !== "object" || field === null) throw invalid(`${name} must name fields`);
    return Object.entries(field).map(([path, direction]) => ({
      path,
      descending: choice(direction, `the direction of ${path}`,
        { "1": false, "-1": true, "asc": false, "desc": true }),
    }));
  });
}

// A query as the addon reads it. A cursor leaves the resume token here when it ends.
class Query {
  static READ_OPTIONS = ["sort", "limit", "skip", "plan", "collation", "signal", "snapshot"];
  static FIND_OPTIONS = [...Query.READ_OPTIONS, "fields", "without", "after"];
  static WRITE_OPTIONS = Query.READ_OPTIONS.filter((name) => name !== "snapshot");

  constructor(prefix, filter, options, optionNames) {
    const given = knownOptions(options, optionNames);
    this.prefix = textOrBytes(prefix, "the prefix");
    this.filter = filterText(filter);
    this.sort = orderedFields(given.sort, "sort");
    const limit = given.limit ?? Infinity;
    this.limit = limit === Infinity || limit === -1 ? -1 : wholeNumber(limit, "limit");
    this.skip = wholeNumber(given.skip ?? 0, "skip");
    this.fields = texts(given.fields, "fields");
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
  const { by, values = { count: { $count: {} } } } = knownOptions(grouping, ["by", "values"]);
  const aggregates = Object.entries(values).map(([name, aggregate]) => {
    const members = Object.entries(aggregate ?? {});
    if (members.length !== 1) throw invalid(`${name} needs one operator, as in { $sum: "age" }`);
    const [[operator, field]] = members;
    const kind = choice(operator, `the operator of ${name}`, AGGREGATES);
    return { name, kind, field: operator === "$count" ? "" : text(field, `the field of ${name}`) };
  });
  return { by: texts(by, "by"), values: aggregates };
}

function indexOptionsOf(options) {
  const given = knownOptions(options,
    ["prefix", "fields", "unique", "sparse", "where", "collation", "wait", "ifNotExists"]);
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
