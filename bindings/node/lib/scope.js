// The calls of one transaction, or of one that is nested in it as a savepoint.
//
// A rollback to a savepoint undoes every later write. So a scope has at most one nested scope at a
// time, and its own calls wait in order until that one has ended.
"use strict";

const { AsyncLocalStorage } = require("node:async_hooks");
const { setImmediate: nextTurn } = require("node:timers/promises");
const { failure, invalid } = require("./arguments");

// For the calls that go on after a body has returned, and for a nested body that makes no call.
const LONGEST_WAIT_MS = 10_000;

// Node runs its ticks once no microtask is left. A test's fake timers may replace this later.
const { nextTick } = process;
const afterMicrotasks = () => new Promise((resolve) => nextTick(resolve));

class Scope {
  /** Whether the body is running. */
  isInBody = false;
  /** Set by commit() and rollback(). */
  isEndedByCaller = false;
  /** @type {Promise<unknown> | undefined} Settles after the commit; set only while it runs. */
  ending;
  /** @type {Error | undefined} Prevents the commit. */
  failure;
  /** @type {Array<() => void>} Emit the events of the joined writes, after the commit. */
  events = [];
  /** @type {Set<Promise<unknown>>} */
  pending = new Set();
  #deadline = Infinity;
  #drains = 0;
  #hasNested = false;
  /** @type {Array<(error?: Error) => void>} */
  #waiting = [];
  /** @type {NodeJS.Timeout | undefined} */
  #waitTimer;

  /**
   * @param {any} transaction
   * @param {object} database
   * @param {Scope | undefined} parent
   * @param {boolean} isReadOnly
   * @param {number} timeoutMs is 0 for none. The engine enforces that of the outermost scope.
   */
  constructor(transaction, database, parent, isReadOnly, timeoutMs) {
    this.transaction = transaction;
    this.database = database;
    this.parent = parent;
    this.isReadOnly = isReadOnly || Boolean(parent?.isReadOnly);
    if (!parent) return;
    parent.#hasNested = true;
    this.#deadline = Math.min(parent.#deadline, performance.now() + (timeoutMs || Infinity));
  }

  // A body that has ended its transaction goes on outside it. If anything else has ended it, the
  // body's calls must fail.
  get isJoinable() {
    return this.isInBody &&
      (!this.isEndedByCaller || this.transaction.status === "open" || this.pending.size > 0);
  }

  /** @type {(scope: Scope) => boolean} */
  isWithin(scope) {
    return this === scope || Boolean(this.parent?.isWithin(scope));
  }

  /** @type {(call: string, isWrite: boolean) => void} Throws if the scope cannot take the call. */
  admit(call, isWrite) {
    if (this.#hasNested && call.endsWith("Sync")) {
      throw failure("ASHLAR_BUSY", "await the nested transaction before a synchronous call");
    }
    if (!this.parent) return;
    if (isWrite && this.isReadOnly) throw invalid("the transaction is read-only");
    if (performance.now() > this.#deadline) {
      throw failure("LEVEL_ABORTED", "The nested transaction is older than its timeout");
    }
  }

  /** @type {(action: () => any) => any} */
  submit(action) {
    for (let outer = this.parent; outer; outer = outer.parent) outer.#waitTimer?.refresh();
    if (!this.#hasNested) return action();
    this.#waitTimer ??= setTimeout(() => this.#resume(failure("ASHLAR_BUSY",
      `A call waited ${LONGEST_WAIT_MS / 1000} s for an idle nested transaction, which may be ` +
      "waiting for that call; make it before the nested transaction, or in it")), LONGEST_WAIT_MS);
    return new Promise((resolve, reject) => {
      this.#waiting.push(AsyncLocalStorage.bind((error) =>
        (error ? reject(error) : resolve(Promise.try(action)))));
    });
  }

  // Lets the parent go on.
  end() {
    if (!this.parent) return;
    this.parent.#hasNested = false;
    this.parent.#resume();
  }

  /**
   * A write that fails without having been awaited must prevent the commit of the others. One that
   * is refused at once stays pending for a turn of the event loop, so that drain() finds it.
   * @type {<T>(call: Promise<T>, isWrite?: boolean) => Promise<T>}
   */
  async track(call, isWrite) {
    this.pending.add(call);
    try {
      return await call;
    } catch (error) {
      const isOpen = this.transaction.status === "open";
      if (isWrite && isOpen) await nextTurn();
      if ((isWrite || !isOpen) && this.#drains > 0) this.failure ??= error;
      throw error;
    } finally {
      this.pending.delete(call);
    }
  }

  // Waits for the calls that were not awaited, as in forEach(async …), and for those they lead to.
  async drain() {
    this.#drains++;
    // A call that was answered at once has ended, but its caller may be about to make the next.
    await afterMicrotasks();
    const deadline = this.pending.size > 0 ? performance.now() + LONGEST_WAIT_MS : 0;
    while (this.pending.size > 0 && performance.now() < deadline) {
      await Promise.allSettled(this.pending);
      await nextTurn();
    }
    this.#drains--;
    if (this.pending.size === 0) return;
    this.failure = invalid(
      "The transaction was rolled back, because calls that were not awaited did not end");
  }

  /** @param {Error} [error] fails all waiting calls. */
  #resume(error) {
    while (this.#waiting.length > 0 && (error || !this.#hasNested)) this.#waiting.shift()?.(error);
    if (this.#waiting.length > 0) return void this.#waitTimer?.refresh();
    clearTimeout(this.#waitTimer);
    this.#waitTimer = undefined;
  }
}

module.exports = { Scope };
