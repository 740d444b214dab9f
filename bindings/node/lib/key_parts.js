// Keys from parts. The library has the encoding. A part travels as text whose first letter tells
// its kind: "s" for a string, "i" for an integer, and "t" for a time in milliseconds.
"use strict";

const { instantOf, invalid, text } = require("./arguments");
const native = require("./native");
const { checkCallbackCount } = require("./signatures");

/** @param {unknown} part */
function tagged(part) {
  if (typeof part === "string" && part.isWellFormed()) return `s${part}`;
  if (typeof part === "bigint" || Number.isSafeInteger(part)) return `i${part}`;
  const time = new Date(instantOf(part) ?? NaN);
  if (time.getUTCFullYear() >= 1 && time.getUTCFullYear() <= 9999) return `t${time.getTime()}`;
  throw invalid("a part of a key is a well-formed string, a safe integer, a bigint, " +
    "or a Date or Temporal instant of the years 1 to 9999");
}

/** @param {string} part */
function untagged(part) {
  const rest = part.slice(1);
  if (part[0] === "s") return rest;
  if (part[0] === "t") return new Date(Number(rest));
  return Number.isSafeInteger(Number(rest)) ? Number(rest) : BigInt(rest);
}

/**
 * @param {unknown} first
 * @param {unknown[]} rest
 */
const makeKey = (first, ...rest) => native.joinKey([first, ...rest].map(tagged));

/** @param {unknown} key */
function splitKey(key) {
  checkCallbackCount("splitKey", arguments, 1);
  return native.parseKey(text(key, "the key")).map(untagged);
}

module.exports = { makeKey, splitKey };
