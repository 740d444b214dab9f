// Keeps the event loop turning. The addon answers many calls at once, and a loop that awaits such
// answers would never leave the microtask queue.
//
// A call takes effect when it is made. Only its settlement is held back: once a slice of time
// is used up, results wait in order for the next turn of the loop, which starts a new slice.
"use strict";

const { performance } = require("node:perf_hooks");
const { scheduler } = require("node:timers/promises");
const native = require("./native");

const SLICE_MS = 1;
// Calls that nobody awaits, as for Promise.all(), go on while results are held. After this long
// they go to threads.
const BURST_MS = 3;

let sliceEnd = 0;
let burstEnd = 0;
/** @type {Array<(() => void) | undefined>} Empty unless release() is running. */
let held = [];

async function release() {
  for (let next = 0; next < held.length;) {
    await scheduler.yield(); // unlike setImmediate(), a test's fake timers leave it alone
    if (burstEnd === Infinity) native.allowImmediateCalls(true);
    sliceEnd = performance.now() + SLICE_MS;
    burstEnd = sliceEnd + BURST_MS;
    do {
      held[next]?.();
      held[next++] = undefined;
      await undefined; // lets the earlier callers run before the clock is read
    } while (next < held.length && performance.now() < sliceEnd);
    if (next > held.length / 2) [held, next] = [held.slice(next), 0];
  }
  if (burstEnd === Infinity) native.allowImmediateCalls(true);
}

/** @type {<T>(result: T) => T | Promise<T>} */
function pass(result) {
  const now = performance.now();
  if (held.length === 0) {
    if (now < sliceEnd) return result;
    burstEnd = now + BURST_MS;
  } else if (now > burstEnd) {
    burstEnd = Infinity;
    native.allowImmediateCalls(false);
  }
  return new Promise((resolve) => {
    if (held.push(() => resolve(result)) === 1) release();
  });
}

/** @type {(error: unknown) => Promise<never>} */
async function fail(error) {
  await pass(undefined);
  throw error;
}

/**
 * Returns the result of `call`, which may be a promise, or a promise of it. It never throws.
 * @type {(call: () => any) => any}
 */
function paced(call) {
  let result;
  try {
    result = call();
  } catch (error) {
    return fail(error);
  }
  return typeof result?.then === "function" ? result.then(pass, fail) : pass(result);
}

module.exports = { paced };
