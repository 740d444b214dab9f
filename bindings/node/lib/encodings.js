// abstract-level's encodings, changed to refuse a key or value that they would not keep.
"use strict";

const { isUtf8 } = require("node:buffer");
const { types } = require("node:util");
const { AbstractLevel } = require("abstract-level");
const { instantOf, invalid, tagOf, text } = require("./arguments");
const { parseJson, toJson } = require("./json");

const FORMATS = { buffer: true, utf8: true, view: true };
const DIGITS = { hex: /^[\da-f]*$/i, base64: /^[\w+/\s-]*[=\s]*$/ };

const bufferOf = (view) => Buffer.from(view.buffer, view.byteOffset, view.byteLength);

// Bytes that are not UTF-8 stay bytes. abstract-level's suite requires that `utf8` accepts them.
const textOrBuffer = (buffer) => (isUtf8(buffer) ? buffer.toString() : buffer);

// Decodes what the addon gives: text if the bytes are UTF-8, and a Buffer otherwise.
const decodeStored = (encoding, data) => encoding.decode(
  encoding.format === "utf8" || typeof data !== "string" ? data : Buffer.from(data));

// The text of a primitive, or of an object that defines its own, such as a URL.
function textOf(data, encoding) {
  if (typeof data === "string") return text(data, "a key or value");
  // abstract-level's suite requires arrays of numbers.
  const hasText = Array.isArray(data) ? encoding === "utf8" && data.every(Number.isFinite)
    : typeof data?.toString === "function" && instantOf(data) === undefined &&
      !ArrayBuffer.isView(data) && !/^(Symbol|Error|RegExp|\w*Function)$/.test(tagOf(data));
  const result = hasText ? String(data) : undefined;
  if (result !== undefined && !result.startsWith("[object ")) return textOf(result, encoding);
  throw invalid(`the encoding ${encoding} cannot hold a key or value of type ${tagOf(data)}; ` +
    'pass { valueEncoding: "json" } to open() and to each sublevel(), and build keys with makeKey()');
}

function encodeText(data) {
  if (typeof data === "string" && data.isWellFormed()) return data;
  return types.isUint8Array(data) ? textOrBuffer(bufferOf(data)) : textOf(data, "utf8");
}

// Buffer.from() skips what is not a digit.
const encodingDigits = (name) => (data) => {
  if (ArrayBuffer.isView(data)) return bufferOf(data);
  const digits = textOf(data, name);
  if (DIGITS[name].test(digits) && (name !== "hex" || digits.length % 2 === 0)) {
    return Buffer.from(digits, name);
  }
  throw invalid(`the key or value ${JSON.stringify(digits.slice(0, 40))} is not ${name}`);
};

/** @type {any} */
const plain = new AbstractLevel({ encodings: FORMATS });
const encodingBytes = (name, { encode } = plain.valueEncoding(name)) =>
  (data) => encode(ArrayBuffer.isView(data) ? data : textOf(data, name));

// By name: the plain encoding, and the one that replaces it.
const ENCODINGS = new Map(Object.entries({
  utf8: { encode: encodeText },
  json: { encode: (value) => toJson(value), decode: parseJson },
  buffer: { encode: encodingBytes("buffer") },
  view: { encode: encodingBytes("view") },
  hex: { encode: encodingDigits("hex") },
  base64: { encode: encodingDigits("base64") },
}).map(([name, checks]) => {
  const encoding = plain.valueEncoding(name);
  return [name, [encoding, Object.assign(Object.create(encoding), checks)]];
}));

// Using an alias would register the plain encoding again.
const withoutAlias = (name) => (name === "binary" ? "buffer" : name === "utf-8" ? "utf8" : name);

// The options for a constructor, which fixes the default encodings.
function withCheckedEncodings(options) {
  const checked = (encoding) => ENCODINGS.get(withoutAlias(encoding ?? "utf8"))?.[1] ?? encoding;
  const { keyEncoding, valueEncoding } = options ?? {};
  return { ...options, keyEncoding: checked(keyEncoding), valueEncoding: checked(valueEncoding) };
}

// Using an encoding registers it under its name, for the calls that name one.
function registerCheckedEncodings(level) {
  for (const [name, [encoding, checked]] of ENCODINGS) {
    if (level.valueEncoding(name) === encoding) level.valueEncoding(checked);
  }
}

module.exports = {
  FORMATS, decodeStored, registerCheckedEncodings, textOrBuffer, withCheckedEncodings, withoutAlias,
};
