// A transaction is an abstract-level database of its own, so encodings, iterators and sublevels
// work in it. Closing it rolls it back. A nested one is a savepoint of its parent's native handle.
"use strict";

const native = require("./native");
const { choice, invalid, milliseconds, onDisk, text } = require("./arguments");
const { kDatabase, kScope, runInside, scopeOf } = require("./joining");
const { kHandle, requireOpen, whenOpen } = require("./level");
const { Scope } = require("./scope");
const { checkCalls } = require("./signatures");
const { Store, methodsOf } = require("./store");

const kRun = Symbol("run");
let nestedTransactions = 0;

class Transaction extends Store {
  static #METHODS = methodsOf(Store, Transaction);

  /** @type {Transaction | undefined} */
  #parent;
  /** @type {[boolean, boolean, boolean | undefined, number, number, boolean]} */
  #settings;
  #mayQueue;
  // Of a nested transaction's savepoint. The names of its own savepoints start with it.
  #name = "";
  // By savepoint: the number of events before it.
  #eventCounts = new Map();
  #commits = false;
  #committing;

  // `conflicts` is -1 for begin().
  constructor(db, options, conflicts, isLast, parent) {
    const isSerializable = choice(options?.isolation ?? "serializable", "isolation",
      { serializable: true, snapshot: false });
    if (parent && options?.isolation === "serializable" && !parent.#settings[0]) {
      throw invalid("a serializable transaction cannot be nested in one with snapshot isolation");
    }
    const isReadOnly = Boolean(options?.readOnly);
    const timeout = milliseconds(options?.timeout ?? 0, "timeout");
    const settings = [isSerializable, isReadOnly, onDisk(options), timeout, conflicts, isLast];
    const { permanence } = db.supports;
    super({ implicitSnapshots: false, permanence, additionalMethods: Transaction.#METHODS },
      { keyEncoding: db.keyEncoding(), valueEncoding: db.valueEncoding() });
    this.#parent = parent;
    this.#settings = parent ? parent.#settings.with(2, settings[2]) : settings;
    this.#mayQueue = parent ? parent.#mayQueue : conflicts >= 0 && !isLast;
    if (parent) this.#name = `\0${nestedTransactions++}\0`;
    this[kDatabase] = db;
    this[kScope] = new Scope(this, db, parent?.[kScope], isReadOnly, timeout);
  }

  async _open() {
    // An ended transaction cannot be reopened.
    if (this[kHandle] !== undefined) requireOpen(this);
    const handle = this.#parent?.[kHandle] ??
      native.begin(this[kDatabase][kHandle], ...this.#settings);
    (this.#parent ?? this[kDatabase]).attachResource(this);
    this[kHandle] = typeof handle === "number" ? handle : await handle;
  }

  // Must not throw: abstract-level would then take the transaction to be open again.
  async _close() {
    const [scope, parent] = [this[kScope], this.#parent];
    // The database may close during a commit.
    if (this.#commits && !scope.failure && scope.pending.size > 0) await scope.drain();
    const commits = this.#commits && !scope.failure;
    try {
      if (!parent) await native.end(this[kHandle], commits);
      else if (!commits && !scope.isReadOnly) await native.rollbackTo(this[kHandle], this.#name);
    } catch (error) {
      scope.failure = error;
      // The parent has writes that should have been undone.
      if (parent) parent[kScope].failure ??= error;
    }
    (parent ?? this[kDatabase]).detachResource(this);
    if (parent && commits) scope.events.splice(0).forEach((emit) => parent[kScope].events.push(emit));
    scope.end();
  }

  // Runs the body and commits, or rolls back if it throws.
  async [kRun](body) {
    const scope = this[kScope];
    await this.open();
    scope.isInBody = true;
    try {
      if (this.#parent && !scope.isReadOnly) {
        await native.savepoint(this[kHandle], this.#name, this.#settings[2]);
      }
      const result = await runInside(scope, () => body(this));
      if (!scope.isEndedByCaller && scope.pending.size > 0) await scope.drain();
      // Closing the database also ends the transaction, and then commit() must fail.
      await (scope.isEndedByCaller ? this.#committing?.catch(() => {}) : this.commit());
      return result;
    } catch (error) {
      // The other branches of a Promise.all() must not go on outside the transaction.
      await scope.drain();
      scope.isInBody = false;
      if (error?.code !== "ASHLAR_CONFLICT") await this.#checkQueuedWrites();
      throw error;
    } finally {
      await this.close();
      scope.isInBody = false;
    }
  }

  async commit() {
    if (scopeOf(this) !== this[kScope]) {
      throw invalid("a nested transaction cannot commit the one around it");
    }
    requireOpen(this);
    this[kScope].isEndedByCaller = true;
    return (this.#committing ??= this.#commit());
  }

  rollback() {
    this[kScope].isEndedByCaller = true;
    if (this.#committing) return this.#committing.catch(() => {});
    return this.#mayQueue ? this.#checkQueuedWrites().finally(() => this.close()) : this.close();
  }

  savepoint(name) {
    const { transaction, events } = scopeOf(this);
    return whenOpen(this, async () => {
      await native.savepoint(this[kHandle], transaction.#name + text(name, "the name"));
      transaction.#eventCounts.set(name, events.length);
    });
  }

  rollbackTo(name) {
    const { transaction, events } = scopeOf(this);
    return whenOpen(this, async () => {
      await native.rollbackTo(this[kHandle], transaction.#name + text(name, "the name"));
      events.splice(transaction.#eventCounts.get(name));
    });
  }

  async #commit() {
    const scope = this[kScope];
    this.#commits = true;
    if (scope.pending.size > 0 && !scope.failure) await scope.drain();
    await (scope.ending = this.close());
    scope.ending = undefined;
    if (scope.failure) throw scope.failure;
    for (const emit of scope.events.splice(0)) emit();
  }

  // A body's error or rollback may follow from a queued write that has failed. That is a conflict,
  // also for the transactions around it.
  async #checkQueuedWrites() {
    try {
      if (this.#mayQueue && this.status === "open") await native.confirmWrites(this[kHandle]);
    } catch (error) {
      if (error?.code !== "ASHLAR_CONFLICT") return;
      for (let outer = this[kScope].parent; outer; outer = outer.parent) outer.failure ??= error;
      throw error;
    }
  }
}
checkCalls(Transaction);

module.exports = { Transaction, kRun };
