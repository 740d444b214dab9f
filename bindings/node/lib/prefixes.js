// Lets the range calls of a database, transaction or sublevel take a key prefix. abstract-level
// would ignore it, and so list or clear every key.
"use strict";

const { types } = require("node:util");
const { AbstractSublevel } = require("abstract-level");
const { invalid, knownOptions, tagOf } = require("./arguments");
const { registerCheckedEncodings, withCheckedEncodings } = require("./encodings");
const { CLEAR, checkCalls, isShared } = require("./signatures");
const { endsWithWildcard, kCheckWildcard } = require("./warnings");

const LAST_CODE_POINT = 0x10ffff;

const isKey = (value) => typeof value === "string" || types.isUint8Array(value);
const compare = (a, b) => Buffer.compare(Buffer.from(a), Buffer.from(b));

// The first key after all that have the prefix; undefined if there is none.
function endOf(prefix) {
  const isText = typeof prefix === "string";
  const units = isText ? Array.from(prefix, (each) => each.codePointAt(0)) : Array.from(prefix);
  while (units.at(-1) === (isText ? LAST_CODE_POINT : 0xff)) units.pop();
  if (units.length === 0) return undefined;
  const last = units.pop();
  if (!isText) return Buffer.from([...units, last + 1]);
  return String.fromCodePoint(...units, last === 0xd7ff ? 0xe000 : last + 1); // no surrogate
}

// Takes a prefix, or options that may have one. Returns options with bounds instead.
function rangeOf(level, given) {
  if (isKey(given)) return rangeOf(level, { prefix: given });
  if (given?.prefix === undefined) return given;
  const { prefix, ...range } = given;
  const encoding = level.keyEncoding(range.keyEncoding);
  if (!isKey(prefix) || !["utf8", "buffer", "view"].includes(encoding.commonName)) {
    throw invalid("a prefix must be a string or bytes, and needs the keyEncoding utf8, buffer or view");
  }
  if (typeof prefix === "string" && endsWithWildcard(prefix)) {
    (level.db ?? level)[kCheckWildcard](level.prefixKey(prefix, "utf8"), prefix);
  }
  const start = encoding.commonName === "utf8" ? String(Buffer.from(prefix)) : Buffer.from(prefix);
  const end = endOf(start);
  const [lower, upper] = [range.gte ?? range.gt, range.lte ?? range.lt];
  if (lower === undefined || compare(encoding.encode(lower), start) < 0) {
    delete range.gt;
    range.gte = start;
  }
  if (end !== undefined && (upper === undefined || compare(encoding.encode(upper), end) >= 0)) {
    delete range.lte;
    range.lt = end;
  }
  return range;
}

// abstract-level passes unknown options on to listeners. Where the range is open, they are more
// likely a misspelt bound.
function checkClearOptions(level, options, extra) {
  if (extra !== undefined && typeof extra !== "function") {
    throw invalid("clear takes one argument, such as { gte, lt } or { prefix, limit }");
  }
  if (options === undefined || options === null) return;
  if (tagOf(options) !== "Object") {
    throw invalid("clear takes a prefix or a range, such as { gte, lt }; batch() deletes listed keys");
  }
  if ("prefix" in options && options.prefix === undefined) throw invalid("the prefix is undefined");
  if (!Number.isInteger(options.limit ?? 0) && options.limit !== Infinity) {
    throw invalid("limit must be an integer");
  }
  const sides = [["gt", "gte"], ["lt", "lte"]].filter((side) => side.some((name) => name in options));
  if (sides.length === 2 || (sides.length === 1 && level.listenerCount("clear") > 0)) return;
  if (sides.length === 0 && "type" in options) {
    throw invalid("clear takes a prefix or a range; deleteWhere() takes a filter");
  }
  const mayNarrow = (name) =>
    !isShared(name, options[name], CLEAR) && (sides.length === 0 || isKey(options[name]));
  knownOptions(Object.fromEntries(Object.keys(options).filter(mayNarrow).map((name) => [name, 1])), CLEAR);
}

/**
 * @typedef {new (...args: any[]) => import("abstract-level").AbstractLevel<any, any, any>} Class
 * @param {Class} Base
 */
function takingPrefixes(Base) {
  return class extends Base {
    /** @param {any[]} args */
    constructor(...args) {
      super(...args);
      registerCheckedEncodings(this);
    }

    async clear(options, extra) {
      const range = rangeOf(this, options);
      checkClearOptions(this, isKey(options) ? undefined : options, extra);
      return super.clear(range);
    }

    iterator(options) {
      return super.iterator(rangeOf(this, options));
    }

    keys(options) {
      return super.keys(rangeOf(this, options));
    }

    values(options) {
      return super.values(rangeOf(this, options));
    }

    _sublevel(name, options) {
      return new Sublevel(this, name, withCheckedEncodings(options));
    }
  };
}

class Sublevel extends takingPrefixes(AbstractSublevel) {}
checkCalls(Sublevel);

module.exports = { rangeOf, takingPrefixes };
