// Validates the user's arguments and converts them to what the addon takes.
"use strict";

const { fileURLToPath } = require("node:url");
const { types } = require("node:util");

const YEAR_MS = 365 * 86_400_000;

function tagOf(value) {
  const description = Object.prototype.toString.call(value);
  return description === "[object Object]" ? "Object" : description.slice("[object ".length, -1);
}

const isKey = (value) => typeof value === "string" || types.isUint8Array(value);

function failure(code, message, options) {
  return Object.assign(new Error(message, options), { code });
}

function invalid(message) {
  return Object.assign(new TypeError(message), { code: "ASHLAR_INVALID_ARGUMENT" });
}

function text(value, name) {
  if (typeof value !== "string") throw invalid(`${name} must be a string`);
  if (value.isWellFormed()) return value;
  throw invalid(`${name} has half of a surrogate pair; write text.toWellFormed()`);
}

function textOrBytes(value, name) {
  if (typeof value === "string") return text(value, name);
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
  if (typeof value !== "object" && Object.hasOwn(choices, value)) return choices[value];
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

// Whether a write must reach the disk; undefined leaves it to the database.
function onDisk(options) {
  const durability = options?.durability ?? undefined;
  const isDisk = durability === undefined ? undefined
    : choice(durability, "durability", { disk: true, process: false });
  return options?.sync || isDisk;
}

// The milliseconds since 1970 of a Date, Instant or ZonedDateTime; undefined for anything else.
function instantOf(value) {
  if (types.isDate(value)) return value.getTime();
  return /^Temporal\.(Instant|Zoned)/.test(tagOf(value)) ? value.epochMilliseconds : undefined;
}

// Converts a Temporal.Duration to milliseconds, and returns any other value as it is.
function durationOf(value) {
  if (typeof value === "object" && tagOf(value) === "Temporal.Duration") {
    const today = new Date().toISOString().slice(0, 10); // months differ in length
    return Math.ceil(value.total({ unit: "milliseconds", relativeTo: today }));
  }
  if (typeof value === "number" && value > 50 * YEAR_MS && Math.abs(value - Date.now()) < 2 * YEAR_MS) {
    throw invalid(`${value} is a timestamp; pass milliseconds from now, or give expire() a Date`);
  }
  return value;
}

const milliseconds = (value, name) => wholeNumber(durationOf(value), name);

// Milliseconds, with 0 for no expiry.
function ttlOf(given) {
  if (given === undefined || given === null || given === Infinity) return 0;
  const ttl = durationOf(given);
  if (typeof ttl === "number" && ttl > 0 && ttl <= Number.MAX_SAFE_INTEGER) return Math.ceil(ttl);
  throw invalid("ttl must be a positive number of milliseconds or a Temporal.Duration");
}

module.exports = {
  choice, durationOf, failure, folder, instantOf, invalid, isKey, milliseconds, onDisk, tagOf, text,
  textOrBytes, texts, ttlOf, wholeNumber,
};
