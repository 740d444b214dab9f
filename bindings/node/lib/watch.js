// Warns of a transaction that loses writes, or that does not cover the writes meant for it.
"use strict";

const { AsyncLocalStorage } = require("node:async_hooks");
const native = require("./native");
const { showWarnings } = require("./warnings");

const OLD_TRANSACTION_MS = 10_000;
const MAXIMUM_SOUND_BODIES = 1000;
const MAXIMUM_OUTSIDE_WRITES = 1000;
const CODE = "ASHLAR_TRANSACTION";
const UNUSED = "A transaction was never used, so the writes through the database while it was " +
  "open were not part of it. Make the calls on the transaction: tx.put(), not db.put().";
const OLD = `A transaction has held writes for ${OLD_TRANSACTION_MS / 1000} s, which are lost ` +
  "without commit(). Use db.transaction(), which also ends it after an exception.";
const DISCARDED = "with a transaction open; its uncommitted writes are discarded.";

// Tells a body's writes from concurrent ones. It slows every promise of the process, so it is
// enabled only for the first run of a body, and for a run after its first conflict.
/** @type {AsyncLocalStorage<TransactionWatch>} */
const runningBody = new AsyncLocalStorage();
const tracedBodies = new Set();
// The source texts of the bodies that used their transaction in their last run. These are not
// traced, because enabling and disabling the storage costs about as much as a write.
const soundBodies = new Set();
const tracedAfterConflict = new Set();
const uncommitted = new Set();

const warn = (message) => process.emitWarning(message, { code: CODE });

// emitWarning() waits for the next tick, which never comes at exit.
function warnAtExit() {
  const warning = new Error(`The program ended ${DISCARDED}`);
  process.emit("warning", Object.assign(warning, { name: "Warning", code: CODE }));
}

// Counts the writes that go directly to one database.
class DatabaseWatch {
  writes = 0;
  hasWarnedOfUnused = false;

  // Without a key, it may be any.
  noteWrite(key = "") {
    this.writes++;
    if (tracedBodies.size > 0) runningBody.getStore()?.noteWriteOfBody(this, key);
  }
}

class TransactionWatch {
  /** @type {Set<Promise<unknown>>} */
  pendingReads = new Set();
  #database;
  #earlierWrites;
  #isReadOnly;
  #hasTimeout;
  #bodySource = "";
  #hasBodyWritten = false;
  #outsideWrites = [];
  /** @type {TransactionWatch | undefined} */
  #outer;
  #wasUsed = false;
  #ageTimer;

  /** @param {DatabaseWatch} database */
  constructor(database, { readOnly, timeout }) {
    this.#database = database;
    this.#earlierWrites = database.writes;
    this.#isReadOnly = Boolean(readOnly);
    this.#hasTimeout = Boolean(timeout);
  }

  runBody(body, transaction, followsConflict) {
    const source = String(body);
    this.#bodySource = source;
    const isDoubtful = followsConflict && !tracedAfterConflict.has(source);
    const isKnown = soundBodies.has(source) || soundBodies.size === MAXIMUM_SOUND_BODIES;
    if (this.#isReadOnly || (isKnown && !isDoubtful)) return body(transaction);
    if (isDoubtful && soundBodies.has(source)) tracedAfterConflict.add(source);
    this.#outer = runningBody.getStore();
    tracedBodies.add(this);
    return runningBody.run(this, body, transaction);
  }

  // `writer` is the watch of a database or transaction.
  noteWriteOfBody(writer, key) {
    this.#outer?.noteWriteOfBody(writer, key);
    if (writer === this || !tracedBodies.has(this)) return;
    if (writer === this.#database) this.#hasBodyWritten = true;
    if (this.#outsideWrites.length < MAXIMUM_OUTSIDE_WRITES) this.#outsideWrites.push(key);
  }

  explainConflict(message) {
    if (this.#outsideWrites.length === 0) return;
    native.checkConflict(message, this.#outsideWrites);
    showWarnings();
  }

  noteRead(read) {
    const forget = () => this.pendingReads.delete(read);
    this.pendingReads.add(read);
    read.then(forget, forget);
  }

  noteUse() {
    this.#wasUsed = true;
  }

  noteWrite(key = "") {
    if (tracedBodies.size > 0) runningBody.getStore()?.noteWriteOfBody(this, key);
    if (this.#isReadOnly || uncommitted.has(this)) return;
    if (uncommitted.size === 0) process.on("exit", warnAtExit);
    uncommitted.add(this);
    if (this.#bodySource || this.#hasTimeout) return;
    this.#ageTimer = setTimeout(warn, OLD_TRANSACTION_MS, OLD).unref();
  }

  end({ commits, byClosingDatabase }) {
    this.#outer = undefined;
    if (tracedBodies.delete(this) && tracedBodies.size === 0) runningBody.disable();
    if (!this.#wasUsed && !this.#database.hasWarnedOfUnused) soundBodies.delete(this.#bodySource);
    else if (soundBodies.size < MAXIMUM_SOUND_BODIES) soundBodies.add(this.#bodySource);
    clearTimeout(this.#ageTimer);
    if (uncommitted.delete(this) && byClosingDatabase) warn(`The database was closed ${DISCARDED}`);
    if (uncommitted.size === 0) process.off("exit", warnAtExit);
    if (this.#database.hasWarnedOfUnused || !this.#wasBypassed(commits)) return;
    this.#database.hasWarnedOfUnused = true;
    warn(UNUSED);
  }

  // Without a body, nothing tells whose writes they were, so only a commit is suspect.
  #wasBypassed(commits) {
    if (this.#wasUsed || this.#isReadOnly) return false;
    if (this.#bodySource) return this.#hasBodyWritten;
    return commits && this.#database.writes !== this.#earlierWrites;
  }
}

module.exports = { DatabaseWatch, TransactionWatch };
