// abstract-level's encodings, with a warning where a key or value changes on its way.
"use strict";

const { isUtf8 } = require("node:buffer");
const { types } = require("node:util");
const { AbstractLevel } = require("abstract-level");
const { tagOf } = require("./arguments");
const { warn } = require("./warnings");

const FORMATS = { buffer: true, utf8: true, view: true };
// Written out, the digits let the search skip most of a text.
const MANY_DIGITS = new RegExp(String.raw`\d`.repeat(16));
const LARGE_INTEGER = /(?:^|[-:,[\s])(?:9\d{15}|\d{17,})(?![\d.eE])/;
const STRING_OR_NUMBER = /"[^"]*"|-?\d[\d.eE+-]*/g;
const LOSSY_TAGS = /Map|Set|Promise|RegExp|Error|\dArray|ArrayBuffer|Generator|Iterator/;
const SIGN_OF_LOSS = /null|\{\}|\{"0":/;
// Searching a text costs a tenth of a synchronous call, so later only a sample is checked.
const CHECKED_VALUES = 10_000;
const VALUES_PER_LATER_CHECK = 61;
let [valuesRead, valuesWritten] = [0, 0];

const isChecked = (number) => number < CHECKED_VALUES || number % VALUES_PER_LATER_CHECK === 0;
function parseJson(text) {
  const value = JSON.parse(text);
  if (!isChecked(valuesRead++) || !MANY_DIGITS.test(text) || !LARGE_INTEGER.test(text)) return value;
  const isChanged = (token) => /^-?\d+$/.test(token) && !Number.isSafeInteger(Number(token)) &&
    String(Number(token)) !== token;
  const changed = String(text).replace(/\\./g, "").match(STRING_OR_NUMBER)?.find(isChanged);
  if (changed) {
    warn("an integer has more digits than a JavaScript number keeps", `${changed.slice(0, 40)} is ` +
      `read as ${Number(changed)}: store it as a string, or change the document with update()`);
  }
  return value;
}

function checkMember(_name, member) {
  const lost = typeof member === "number" ? !Number.isFinite(member) && String(member)
    : typeof member === "object" && LOSSY_TAGS.test(tagOf(member)) && `a ${tagOf(member)}`;
  if (lost) warn(`JSON cannot hold ${lost}, so it does not come back as it was`, "convert it first");
  return member;
}

function stringifyJson(value) {
  const text = JSON.stringify(value);
  const isDoubtful = isChecked(valuesWritten++) && SIGN_OF_LOSS.test(text);
  return isDoubtful ? JSON.stringify(value, checkMember) : text;
}

// Decoding replaces what is not UTF-8. Searching the text spares most values the native call.
const hasLostBytes = (view, text) => text.includes("\ufffd") &&
  !isUtf8(new Uint8Array(view.buffer, view.byteOffset, view.byteLength));

// Returns the `encode` of an encoding, with a warning for an object that has no faithful text.
const checkingText = ({ encode, format }) => (data) => {
  if (typeof data === "string") return format === "utf8" ? data : encode(data);
  const encoded = encode(data);
  if (ArrayBuffer.isView(data) ? format === "utf8" && hasLostBytes(data, encoded)
    : Array.isArray(data) || types.isDate(data) || typeof data === "function" ||
    data?.toString === Object.prototype.toString) {
    warn(`a key or value of type ${tagOf(data)} is converted with String()`,
      `it becomes ${JSON.stringify(String(encoded).slice(0, 40))}: pass ` +
      '{ valueEncoding: "json" }, or "buffer" for bytes, to open() and to each sublevel()');
  }
  return encoded;
};

/** @type {any} */
const plain = new AbstractLevel({ encodings: FORMATS });
// By name: the plain encoding, and the one that replaces it.
const ENCODINGS = new Map(["utf8", "buffer", "view", "json"].map((name) => {
  const encoding = plain.valueEncoding(name);
  const checks = name === "json"
    ? { encode: stringifyJson, decode: parseJson }
    : { encode: checkingText(encoding) };
  return [name, [encoding, Object.assign(Object.create(encoding), checks)]];
}));

// The options for a constructor, which fixes the default encodings.
function withCheckedEncodings(options) {
  const checked = (encoding) => ENCODINGS.get(encoding || "utf8")?.[1] ?? encoding;
  const given = typeof options === "object" ? options : undefined;
  return {
    ...given, keyEncoding: checked(given?.keyEncoding), valueEncoding: checked(given?.valueEncoding),
  };
}

// Using an encoding registers it under its name, for the calls that name one.
function registerCheckedEncodings(level) {
  for (const [name, [encoding, checked]] of ENCODINGS) {
    if (level.valueEncoding(name) === encoding) level.valueEncoding(checked);
  }
}

module.exports = { FORMATS, parseJson, registerCheckedEncodings, withCheckedEncodings };
