// A transaction is an abstract-level database of its own, so encodings, iterators and sublevels
// work in it. Closing it rolls it back.
"use strict";

const { setImmediate: nextTurn } = require("node:timers/promises");
const { types } = require("node:util");
const native = require("./native");
const { choice, failure, knownOptions, onDisk, text, wholeNumber } = require("./arguments");
const { kDatabase, kHandle, kWatch, requireOpen, whenOpen } = require("./level");
const { checkCalls } = require("./signatures");
const { Store, methodsOf } = require("./store");
const { TransactionWatch } = require("./watch");
const { showWarnings } = require("./warnings");

/** @typedef {[boolean, boolean, boolean | undefined, number, number, boolean]} Settings */

// Set by commit() and rollback().
const kEndedByCaller = Symbol("endedByCaller");
const kAwaitCalls = Symbol("awaitCalls");
const kCheckQueuedWrites = Symbol("checkQueuedWrites");
// For the calls that go on after a body has returned.
const LONGEST_WAIT_MS = 10_000;
const READS = ["get", "getMany", "has", "hasMany", "getCollection", "ttl", "count", "countWhere",
  "distinct", "group", "explain", "savepoint", "getPath", "findOne", "countBy"];
// A chained batch writes through _batch.
const WRITES = ["put", "del", "batch", "_batch", "clear", "expire", "persist", "increment",
  "update", "updateWhere", "deleteWhere", "add", "insert", "compareAndSet", "updateOne"];

// A stack trace ends at a promise that several functions wait for, so the warnings come after it.
async function withWarnings(call) {
  const result = await call;
  showWarnings();
  return result;
}

class Transaction extends Store {
  static OPTIONS = ["isolation", "readOnly", "durability", "sync", "timeout"];
  static #METHODS = methodsOf(Store, Transaction);

  static {
    for (const name of WRITES) {
      this.prototype[name] = function (...args) {
        const result = Store.prototype[name].apply(this, args);
        return types.isPromise(result) ? this.#track(result) : result;
      };
    }
    for (const name of READS) {
      const read = this.prototype[name];
      this.prototype[name] = function (...args) {
        const result = read.apply(this, args);
        this[kWatch].noteRead(result);
        return withWarnings(result);
      };
    }
  }

  #handle;
  /** @type {Settings} */
  #settings;
  #mayQueue;
  #pendingWrites = new Set();
  #unseenWrites; // those that were pending when the commit began, or have been called since
  #commits = false;
  #commitError;

  constructor(db, options, conflicts, isLast) {
    const given = knownOptions(options, Transaction.OPTIONS);
    /** @type {Settings} */
    const settings = [
      choice(given.isolation ?? "serializable", "isolation",
        { serializable: true, snapshot: false }),
      Boolean(given.readOnly),
      onDisk(given),
      wholeNumber(given.timeout ?? 0, "timeout"),
      conflicts,
      isLast,
    ];
    super({ implicitSnapshots: false, additionalMethods: Transaction.#METHODS },
      { keyEncoding: db.keyEncoding(), valueEncoding: db.valueEncoding() });
    this.#settings = settings;
    this.#mayQueue = conflicts >= 0 && !isLast;
    this[kDatabase] = db;
    this[kWatch] = new TransactionWatch(db[kWatch], given);
  }

  // Every read and write asks for the handle.
  get [kHandle]() {
    this[kWatch].noteUse();
    return this.#handle;
  }

  async _open() {
    // An ended transaction cannot be reopened.
    if (this.#handle !== undefined) requireOpen(this);
    const handle = native.begin(this[kDatabase][kHandle], ...this.#settings);
    this[kDatabase].attachResource(this);
    this.#handle = typeof handle === "number" ? handle : await handle;
  }

  // A new sublevel holds back its calls until it has opened.
  _sublevel(name, options) {
    const sublevel = super._sublevel(name, options);
    this[kWatch].noteRead(sublevel.open({ passive: true }));
    return sublevel;
  }

  // Must not throw: abstract-level would then take the transaction to be open again.
  async _close() {
    const byClosingDatabase = !this[kEndedByCaller] && this[kDatabase].status === "closing";
    this[kWatch].end({ commits: this.#commits, byClosingDatabase });
    const writes = await Promise.allSettled(this.#commits ? this.#unseenWrites : []);
    this.#commitError = writes.find((write) => write.status === "rejected")?.reason;
    try {
      await native.end(this.#handle, this.#commits && !this.#commitError);
    } catch (error) {
      this.#commitError = error;
    }
    this[kDatabase].detachResource(this);
  }

  // A call that was not awaited, as in forEach(async …), may lead to further ones. They belong to
  // the transaction too, and it commits only if none of their writes has failed.
  async [kAwaitCalls]() {
    const { pendingReads } = this[kWatch];
    const start = performance.now();
    while (pendingReads.size + this.#pendingWrites.size > 0 && this.status === "open") {
      if (performance.now() - start > LONGEST_WAIT_MS) {
        await this.rollback();
        throw failure("ASHLAR_INVALID_ARGUMENT",
          "The transaction was rolled back, because calls that were not awaited did not end");
      }
      this.#unseenWrites ??= [...this.#pendingWrites];
      await Promise.allSettled([...pendingReads, ...this.#pendingWrites]);
      await nextTurn();
    }
  }

  // A body's error or rollback may follow from a queued write that has failed. That is a conflict.
  async [kCheckQueuedWrites]() {
    try {
      if (this.#mayQueue && this.status === "open") await native.confirmWrites(this.#handle);
    } catch (error) {
      if (error?.code === "ASHLAR_CONFLICT") throw error;
    }
  }

  async commit() {
    if (this[kWatch].pendingReads.size > 0) await this[kAwaitCalls]();
    requireOpen(this);
    this.#commits = true;
    this.#unseenWrites ??= [...this.#pendingWrites];
    this[kEndedByCaller] = true;
    await this.close();
    if (this.#commitError) throw this.#commitError;
  }

  rollback() {
    this[kEndedByCaller] = true;
    return this.#mayQueue ? this[kCheckQueuedWrites]().finally(() => this.close()) : this.close();
  }

  savepoint(name) {
    return whenOpen(this, () => native.savepoint(this[kHandle], text(name, "the name")));
  }

  rollbackTo(name) {
    return this.#track(
      whenOpen(this, () => native.rollbackTo(this[kHandle], text(name, "the name"))));
  }

  // A write that fails without having been awaited must prevent the commit of the others. One that
  // is refused at once stays pending for a turn of the event loop, so that commit() finds it.
  async #track(write) {
    this.#pendingWrites.add(write);
    if (this.status === "open") this.#unseenWrites?.push(write);
    try {
      return await withWarnings(write);
    } catch (error) {
      if (this.status === "open") await nextTurn();
      throw error;
    } finally {
      this.#pendingWrites.delete(write);
    }
  }
}
checkCalls(Transaction);

module.exports = { Transaction, kAwaitCalls, kCheckQueuedWrites, kEndedByCaller };
