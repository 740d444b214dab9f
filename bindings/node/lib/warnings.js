// Emits each warning once for each place in the program.
"use strict";

const native = require("./native");

// By Warning::Kind in include/ashlar/warnings.h.
const CODES = ["ASHLAR_ARGUMENT", "ASHLAR_PREFIX", "ASHLAR_COMPARISON", "ASHLAR_TRANSACTION"];
const LIBRARY_FRAME = /node:|abstract-level|<anonymous>\)|\(index \d+\)/;
const STACK_FRAMES = 30;
const MAXIMUM_EMITTED = 10_000;
const emitted = new Set();

// The innermost line of the program that has made or awaits the call.
function callingPlace() {
  const limit = Error.stackTraceLimit;
  Reflect.set(Error, "stackTraceLimit", STACK_FRAMES);
  const frames = String(new Error().stack).split("\n").slice(1);
  Reflect.set(Error, "stackTraceLimit", limit);
  const own = frames.find((frame) => !frame.includes(__dirname) && !LIBRARY_FRAME.test(frame));
  return own?.replace(/^\s*at (async )?(.*? \()?(.*):\d+\)?$/, "at $3");
}

function warn(problem, advice, code = CODES[0]) {
  const place = callingPlace();
  const known = `${problem} ${place}`;
  if (emitted.has(place ? known : problem) || emitted.size >= MAXIMUM_EMITTED) return;
  emitted.add(known).add(problem);
  process.emitWarning(`${problem}; ${advice}`, { code, detail: place });
}

// Emits those of the calls that have just ended.
function showWarnings() {
  const warnings = native.takeWarnings();
  if (warnings === undefined) return;
  for (const { kind, problem, advice } of warnings) warn(problem, advice, CODES[kind]);
}

// Whether the string or bytes end with * or %.
const endsWithWildcard = (key) => ["*", "%", 0x2a, 0x25].includes(key.at(-1));

// The method of a database or transaction that checks such a prefix against the stored keys.
/** @type {any} */
const kCheckWildcard = Symbol("checkWildcard");

module.exports = { endsWithWildcard, kCheckWildcard, showWarnings, warn };
