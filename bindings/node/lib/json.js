// JSON for documents, filters and updates. JSON.stringify() drops or changes what JSON cannot hold,
// and JSON.parse() rounds large integers. These functions convert such a value, or refuse it.
"use strict";

const { types } = require("node:util");
const { invalid, tagOf } = require("./arguments");

/** @typedef {"document" | "filter" | "update"} Use */

const { isRawJSON, rawJSON } = /** @type {any} */ (JSON);
// kMaximumDocumentDepth in ashlar/query.h. It also ends a circular structure.
const MAXIMUM_DEPTH = 256;
// Written out, the digits let the search skip most of a text.
const MANY_DIGITS = new RegExp(String.raw`\d`.repeat(16));
const LARGE_INTEGER = /(?:^|[-:,[\s])(?:9\d{15}|\d{17,})(?![\d.eE])/;
// 24 digits are a MongoDB ObjectId, which does sort as text.
const DECIMAL = /^(?!\d{24}$)-?\d+(\.\d+)?(e[+-]\d+)?$/i;
const ORDERING_OPERATORS = ["$gt", "$gte", "$lt", "$lte", "$min", "$max"];
const CONVERSIONS = {
  "Set": "write [...set]", "Map": "write Object.fromEntries(map)", "Promise": "await it",
  "Temporal.Duration": 'write duration.total("milliseconds")',
};

/** @type {(use: Use, name: string | number, what: string, advice?: string) => Error} */
const refusal = (use, name, what, advice = "convert it first") =>
  invalid(`the ${use} cannot hold ${what}${name === "" ? "" : ` in '${name}'`}; ${advice}`);

/** @param {Use} use */
const tooDeep = (use) => invalid(`the ${use} is circular, or nested more than ${MAXIMUM_DEPTH} deep`);

/** @param {RegExp} expression */
function patternOf({ flags, source, sticky }) {
  if (sticky) throw invalid("a filter's RegExp cannot have the flag y; start it with ^");
  const kept = flags.replace(/[^ims]/g, "");
  return (kept && `(?${kept})`) + source;
}

/**
 * JSON skips symbols, such as Sequelize's operators, and what a prototype has.
 * @type {(object: object, name: string | number, use: Use) => void}
 */
function requireVisibleMembers(object, name, use) {
  for (const key of use === "document" ? [] : Object.getOwnPropertySymbols(object)) {
    if (!Object.prototype.propertyIsEnumerable.call(object, key)) continue;
    throw refusal(use, name, `the key ${String(key)}`, "write $or, $gt and so on");
  }
  if (Object.getPrototypeOf(object) === Object.prototype) return;
  const isEmpty = Object.keys(object).length === 0;
  if (use === "document" && !isEmpty) return;
  const isHidden = ([key, member]) => key !== "__proto__" && (member.get ? isEmpty
    : member.enumerable && typeof member.value !== "function" && !Object.hasOwn(object, key));
  for (let at = object; (at = Object.getPrototypeOf(at)) && at !== Object.prototype;) {
    if (!Object.entries(Object.getOwnPropertyDescriptors(at)).some(isHidden)) continue;
    throw refusal(use, name, "getters or inherited members", "use own properties or toJSON()");
  }
}

/**
 * Returns the text of a Date or Temporal value. An instant has the form of a Date, and any digits
 * beyond the millisecond.
 * @type {(time: any, name: string | number, use: Use) => string}
 */
function timeText(time, name, use) {
  const fractionalSecondDigits = (time.epochNanoseconds ?? 0n) % 1_000_000n ? "auto" : 3;
  const text = time.epochNanoseconds === undefined ? time.toJSON()
    : (time.toInstant?.() ?? time).toString({ fractionalSecondDigits });
  if (text === null) throw refusal(use, name, "an invalid Date", "use null for no time");
  if (text[0] !== "+" && text[0] !== "-") return text;
  throw refusal(use, name, `the time ${text}`, "only the years 0 to 9999 sort correctly");
}

/**
 * As prepare(), for an object that is neither plain nor an array, or that has toJSON().
 * @type {(object: any, name: string | number, use: Use, depth: number) => unknown}
 */
function prepareInstance(object, name, use, depth) {
  const tag = tagOf(object);
  if (ArrayBuffer.isView(object)) {
    throw refusal(use, name, `a ${object.constructor.name}`,
      'write buffer.toString("base64") or [...array], or use the valueEncoding "buffer"');
  }
  if (tag === "Date" || /^Temporal\.[^D]/.test(tag)) return timeText(object, name, use);
  if (typeof object.toJSON === "function" && tag !== "Temporal.Duration") {
    const form = object.toJSON(String(name));
    if (use !== "document" && typeof form === "string" && DECIMAL.test(form) &&
      ORDERING_OPERATORS.includes(String(name))) {
      throw refusal(use, name, `a ${object.constructor?.name}, whose toJSON() gives text`,
        'as text, "9.5" is above "20": store and compare numbers, or JSON.rawJSON(digits)');
    }
    return form === object ? { ...form, toJSON: undefined } : prepare(form, name, use, depth);
  }
  if (use === "filter" && tag === "RegExp") {
    return name === "$regex" ? patternOf(object) : { $regex: patternOf(object) };
  }
  if (types.isBoxedPrimitive(object)) return prepare(object.valueOf(), name, use, depth);
  if (tag !== "Object" && (tag in globalThis || Object.keys(object).length === 0)) {
    throw refusal(use, name, `a value of type ${tag}`, CONVERSIONS[tag]);
  }
  requireVisibleMembers(object, name, use);
  return prepareMembers({ ...object }, name, use, depth);
}

/** @type {(object: any, name: string | number, use: Use, depth: number) => unknown} */
function prepareMembers(object, name, use, depth) {
  if (depth === MAXIMUM_DEPTH) throw tooDeep(use);
  let result = object;
  for (const key in object) {
    const member = object[key];
    // In a filter, dropping { id: undefined } would match every document.
    if (member === undefined && use === "document") continue;
    // The operands of $min and $max are the members of an object.
    const isOperand = use === "update" && (name === "$min" || name === "$max");
    const prepared = prepare(member, isOperand ? name : key, use, depth + 1);
    if (prepared !== member) (result = result === object ? { ...object } : result)[key] = prepared;
  }
  return result;
}

/**
 * Returns the value, or a copy with converted members, which JSON.stringify() writes without loss.
 * `name` is the member that holds it.
 * @type {(value: any, name: string | number, use: Use, depth: number) => unknown}
 */
function prepare(value, name, use, depth) {
  if (typeof value === "string" || typeof value === "boolean") return value;
  if (Number.isFinite(value) || value === null) return value;
  if (typeof value === "bigint") {
    if (!("toJSON" in BigInt.prototype) || use === "update") return rawJSON(String(value));
    if (use === "document") return value;
    throw refusal(use, name, "a BigInt that has toJSON()", "write String(n) or JSON.rawJSON(n)");
  }
  if (typeof value !== "object") {
    const isCode = typeof value === "function" || typeof value === "symbol";
    throw refusal(use, name, isCode ? `a ${typeof value}` : String(value), "use null for no value");
  }
  if (typeof value.toJSON === "function") return prepareInstance(value, name, use, depth);
  if (Array.isArray(value)) {
    if (depth === MAXIMUM_DEPTH) throw tooDeep(use);
    let result = value;
    for (let i = 0; i < value.length; i++) {
      const prepared = prepare(value[i], name, use, depth + 1);
      if (prepared !== value[i]) (result = result === value ? [...value] : result)[i] = prepared;
    }
    return result;
  }
  if (Object.getPrototypeOf(value) !== Object.prototype) {
    return isRawJSON(value) ? value : prepareInstance(value, name, use, depth);
  }
  if (use !== "document") requireVisibleMembers(value, name, use);
  return prepareMembers(value, name, use, depth);
}

/** @type {(value: unknown, use?: Use) => string} */
const toJson = (value, use = "document") => JSON.stringify(prepare(value, "", use, 0));

/** @type {(name: string, value: unknown, context?: any) => unknown} */
function keepDigits(_name, value, { source }) {
  const isRounded = typeof value === "number" && !Number.isSafeInteger(value) &&
    /^-?\d+$/.test(source) && String(value) !== source;
  return isRounded ? BigInt(source) : value;
}

/**
 * An integer becomes a BigInt if a Number would have other digits.
 * @param {string | Buffer} text is a Buffer if the stored bytes are not UTF-8.
 */
function parseJson(text) {
  if (typeof text !== "string") throw new SyntaxError("The value is not UTF-8, so it is not JSON");
  return MANY_DIGITS.test(text) && LARGE_INTEGER.test(text) ? JSON.parse(text, keepDigits)
    : JSON.parse(text);
}

module.exports = { parseJson, toJson };
