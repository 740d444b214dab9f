// A transaction: its beginning, body, savepoints and end. Closing it rolls it back. A nested one is
// a savepoint of its parent's native handle. Its other members are those of a TransactionLevel.
"use strict";

const native = require("./native");
const { choice, invalid, milliseconds, onDisk, text } = require("./arguments");
const { kDatabase, kScope, runInside, scopeOf } = require("./joining");
const { kHandle, requireOpen, whenOpen } = require("./level");
const { paced } = require("./pacing");
const { Scope } = require("./scope");
const { checkCalls, isDataCall } = require("./signatures");
const { TransactionLevel } = require("./transaction_level");

const kBegin = Symbol("begin");
const kRun = Symbol("run");
const ISOLATIONS = { serializable: true, snapshot: false };
let nestedTransactions = 0;

/** @type {(options: any) => [boolean, boolean, boolean | undefined, number]} For the addon. */
const settingsOf = (options) => [
  choice(options?.isolation ?? "serializable", "isolation", ISOLATIONS), Boolean(options?.readOnly),
  onDisk(options), milliseconds(options?.timeout ?? 0, "timeout")];

class Transaction {
  /** @type {Transaction | undefined} */
  #parent;
  /** @type {ReturnType<typeof settingsOf>} */
  #settings;
  /** @type {any} */
  #level;
  #status = "opening";
  #opening;
  #closing;
  // Of a nested transaction's savepoint. The names of its own savepoints start with it.
  #name = "";
  /** @type {Map<string, number> | undefined} By savepoint: the number of events before it. */
  #eventCounts;
  #commits = false;
  #committing;

  constructor(db, options, parent) {
    const settings = this.#settings = settingsOf(options);
    this[kDatabase] = db;
    this[kHandle] = 0;
    if (parent) {
      if (options?.isolation === "serializable" && !parent.#settings[0]) {
        throw invalid("a serializable transaction cannot be nested in one with snapshot isolation");
      }
      settings[0] = parent.#settings[0];
      this.#parent = parent;
      this.#name = `\0${nestedTransactions++}\0`;
    }
    this[kScope] = new Scope(this, db, parent?.[kScope], settings[1], settings[3]);
  }

  get status() {
    return this.#status;
  }

  // `source` is the handle of the database, or of the attempts of transaction().
  [kBegin](source) {
    (this.#parent ?? this[kDatabase]).attachResource(this);
    return (this.#opening = this.#open(source));
  }

  // Runs the body and commits, or rolls back if it throws.
  async [kRun](source, body) {
    const scope = this[kScope];
    try {
      await this[kBegin](source);
      scope.isInBody = true;
      if (this.#parent && !scope.isReadOnly) {
        await native.savepoint(this[kHandle], this.#name, this.#settings[2]);
      }
      const result = await runInside(scope, () => body(this));
      // Closing the database also ends the transaction, and then the commit must fail.
      await (scope.isEndedByCaller ? this.#committing?.catch(() => {}) : this.#commitOnce());
      return result;
    } catch (error) {
      // The other branches of a Promise.all() must not go on outside the transaction.
      await scope.drain();
      scope.isInBody = false;
      throw error;
    } finally {
      if (this.#status !== "closed") await this.#closeOnce();
      scope.isInBody = false;
    }
  }

  async open() {
    requireOpen(this);
  }

  close() {
    return this.#closeOnce();
  }

  async commit() {
    if (scopeOf(this) !== this[kScope]) {
      throw invalid("a nested transaction cannot commit the one around it");
    }
    return this.#commitOnce();
  }

  rollback() {
    this[kScope].isEndedByCaller = true;
    return this.#committing?.catch(() => {}) ?? this.#closeOnce();
  }

  savepoint(name) {
    const { transaction, events } = scopeOf(this);
    return whenOpen(this, async () => {
      await native.savepoint(this[kHandle], transaction.#name + text(name, "the name"));
      (transaction.#eventCounts ??= new Map()).set(name, events.length);
    });
  }

  rollbackTo(name) {
    const { transaction, events } = scopeOf(this);
    return whenOpen(this, async () => {
      await native.rollbackTo(this[kHandle], transaction.#name + text(name, "the name"));
      events.splice(transaction.#eventCounts?.get(name));
    });
  }

  async #open(source) {
    const level = this.#level = TransactionLevel.lendTo(this[kScope]);
    const handle = this.#parent?.[kHandle] ?? paced(() => native.begin(source, ...this.#settings));
    this[kHandle] = typeof handle === "number" ? handle : await handle;
    if (level.status !== "open") await level.open();
    this.#status = "open";
  }

  #commitOnce() {
    requireOpen(this);
    this[kScope].isEndedByCaller = true;
    return (this.#committing ??= this.#commit());
  }

  async #commit() {
    const scope = this[kScope];
    this.#commits = true;
    if (!scope.failure) await scope.drain();
    await (scope.ending = this.#closeOnce());
    scope.ending = undefined;
    if (scope.failure) throw scope.failure;
    for (const emit of scope.events.splice(0)) emit();
  }

  #closeOnce() {
    return (this.#closing ??= this.#close());
  }

  // It never rejects, but leaves the error in the scope.
  async #close() {
    const [scope, parent] = [this[kScope], this.#parent];
    if (this.#status === "opening") await this.#opening.catch(() => {});
    this.#status = "closing";
    if (TransactionLevel.takeBack(this.#level)) this.#level = undefined;
    else await this.#level.close().catch((error) => (scope.failure ??= error));
    // The database may close during a commit.
    if (this.#commits && !scope.failure && scope.pending.size > 0) await scope.drain();
    const commits = this.#commits && !scope.failure;
    try {
      if (!parent) await paced(() => native.end(this[kHandle], commits));
      else if (!commits && !scope.isReadOnly) await native.rollbackTo(this[kHandle], this.#name);
    } catch (error) {
      scope.failure = error;
      // The parent has writes that should have been undone.
      if (parent) parent[kScope].failure ??= error;
    }
    this.#status = "closed";
    (parent ?? this[kDatabase]).detachResource(this);
    if (parent && commits) scope.events.splice(0).forEach((emit) => parent[kScope].events.push(emit));
    scope.end();
  }

  // Any use but a read or write may leave something in the level.
  #levelFor(isReadOrWrite) {
    this.#level ??= TransactionLevel.closedFor(this[kScope]);
    if (!isReadOrWrite) this.#level.isReusable = false;
    return this.#level;
  }

  static {
    checkCalls(this);
    const { prototype } = this;
    const inherited = TransactionLevel.prototype;
    for (let from = inherited; from !== Object.prototype; from = Object.getPrototypeOf(from)) {
      for (const [name, { value }] of Object.entries(Object.getOwnPropertyDescriptors(from))) {
        if (typeof value !== "function" || Object.hasOwn(prototype, name)) continue;
        const isReadOrWrite = isDataCall(name);
        /** @this {Transaction} */
        function forwarded(...args) {
          const level = this.#levelFor(isReadOrWrite);
          const result = value.apply(level, args);
          return result === level ? this : result;
        }
        Object.defineProperty(prototype, name,
          { value: forwarded, writable: true, configurable: true });
      }
    }
    for (const name of ["hooks", "supports"]) {
      Object.defineProperty(prototype, name, { get() { return this.#levelFor(false)[name]; } });
    }
    Object.setPrototypeOf(prototype, inherited);
  }
}

module.exports = { Transaction, kBegin, kRun, settingsOf };
