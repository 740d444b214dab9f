// Validates the user's arguments and converts them to what the addon takes.
"use strict";

const { fileURLToPath } = require("node:url");
const { types } = require("node:util");
const { warn } = require("./warnings");

const YEAR_MS = 365 * 86_400_000;

const tagOf = (value) => Object.prototype.toString.call(value).slice("[object ".length, -1);

function failure(code, message, options) {
  return Object.assign(new Error(message, options), { code });
}

function invalid(message) {
  return Object.assign(new TypeError(message), { code: "ASHLAR_INVALID_ARGUMENT" });
}

function text(value, name) {
  if (typeof value !== "string") throw invalid(`${name} must be a string`);
  return value;
}

function textOrBytes(value, name) {
  if (typeof value === "string") return value;
  if (types.isUint8Array(value)) return Buffer.from(value);
  throw invalid(`${name} must be a string, Buffer or Uint8Array`);
}

// A string or an array of strings, as an array.
function texts(value, name) {
  return [value ?? []].flat().map((item) => text(item, `each of ${name}`));
}

function wholeNumber(value, name) {
  if (Number.isSafeInteger(value) && value >= 0) return value;
  throw invalid(`${name} must be an integer of at least 0`);
}

// Returns the entry of `choices` that `value` names.
function choice(value, name, choices) {
  if (Object.hasOwn(choices, value)) return choices[value];
  throw invalid(`${name} must be one of: ${Object.keys(choices).join(", ")}`);
}

function folder(value, name) {
  if (value instanceof URL && value.protocol !== "file:") {
    throw invalid(`${name} must be a path or a file URL; a server needs connect or a Redis client`);
  }
  const location = value instanceof URL ? fileURLToPath(value) : value;
  if (typeof location === "string" && location !== "" && !location.includes("\0")) return location;
  throw invalid(`${name} must be a path or a file URL`);
}

// Refuses a misspelt option, which could widen a query or weaken an index.
function knownOptions(options, names) {
  if (options === undefined || options === null) return {};
  if (typeof options !== "object") throw invalid("options must be an object");
  for (const [name, value] of Object.entries(options)) {
    if (value !== undefined && !names.includes(name)) {
      throw invalid(`unknown option '${name}'; this call takes ${names.join(", ")}`);
    }
  }
  return options;
}

// Whether a write must reach the disk; undefined leaves it to the database.
function onDisk(options) {
  if (options?.sync) return true;
  const durability = options?.durability ?? undefined;
  return durability === undefined
    ? undefined
    : choice(durability, "durability", { disk: true, process: false });
}

function checkDuration(milliseconds) {
  if (milliseconds > 50 * YEAR_MS && Math.abs(milliseconds - Date.now()) < 2 * YEAR_MS) {
    warn("a number that looks like a timestamp is taken as milliseconds from now",
      "pass a duration, or give expire() a Date");
  }
}

// Milliseconds, with 0 for no expiry.
function ttlOf(ttl) {
  if (ttl === undefined || ttl === null || ttl === Infinity) return 0;
  if (typeof ttl === "number") checkDuration(ttl);
  if (typeof ttl === "number" && ttl > 0 && ttl <= Number.MAX_SAFE_INTEGER) return Math.ceil(ttl);
  throw invalid("ttl must be a positive number of milliseconds");
}

module.exports = {
  checkDuration, choice, failure, folder, invalid, knownOptions, onDisk, tagOf, text, textOrBytes,
  texts, ttlOf, wholeNumber,
};
