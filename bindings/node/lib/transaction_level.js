// The abstract-level behind a transaction. Constructing one costs more than a small transaction, so
// a database lends out the same ones again, unless something may still refer to them.
"use strict";

const { kDatabase, kScope } = require("./joining");
const { requireOpen } = require("./level");
const { checkCalls } = require("./signatures");
const { Store, methodsOf } = require("./store");

const MAXIMUM_IDLE_LEVELS = 64;
const METHODS =
  { ...methodsOf(Store), commit: true, rollback: true, savepoint: true, rollbackTo: true };

/** @type {WeakMap<object, TransactionLevel[]>} By database. */
const idleLevels = new WeakMap();

// abstract-level remembers a custom encoding under its name.
function noteEncoding(level, encoding) {
  const isCustom = typeof encoding === "object" && encoding !== level.keyEncoding() &&
    encoding !== level.valueEncoding();
  if (isCustom) level.isReusable = false;
  return encoding;
}

class TransactionLevel extends Store {
  /** False once it may have hooks, listeners, sublevels, iterators or batches. */
  isReusable = true;

  constructor(db) {
    const { permanence } = db.supports;
    super({ implicitSnapshots: false, permanence, additionalMethods: METHODS },
      { keyEncoding: db.keyEncoding(), valueEncoding: db.valueEncoding() });
    this[kDatabase] = db;
  }

  // Returns one for the scope's calls. A new one has yet to open.
  static lendTo(scope) {
    const level = idleLevels.get(scope.database)?.pop() ?? new TransactionLevel(scope.database);
    level[kScope] = scope;
    return level;
  }

  // Returns one that refuses every call.
  static closedFor(scope) {
    const level = new TransactionLevel(scope.database);
    level[kScope] = scope;
    level.close();
    return level;
  }

  // Returns false if it cannot be lent again, and must be closed instead.
  static takeBack(level) {
    if (!level.isReusable || level[kScope].pending.size > 0) return false;
    level[kScope] = undefined;
    const idle = idleLevels.getOrInsertComputed(level[kDatabase], () => []);
    if (idle.length < MAXIMUM_IDLE_LEVELS) idle.push(level);
    return true;
  }

  keyEncoding(encoding) {
    return super.keyEncoding(noteEncoding(this, encoding));
  }

  valueEncoding(encoding) {
    return super.valueEncoding(noteEncoding(this, encoding));
  }

  attachResource(resource) {
    this.isReusable = false;
    super.attachResource(resource);
  }

  // That of an ended transaction cannot be reopened.
  async _open() {
    if (this[kScope].transaction.status !== "opening") requireOpen(this);
  }

  // A sublevel or an iterator gives access to it.
  async _close() {
    this[kScope].transaction.close();
  }
}
checkCalls(TransactionLevel);

module.exports = { TransactionLevel };
