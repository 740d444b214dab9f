// A transaction is an abstract-level database of its own, so encodings, iterators and sublevels
// work in it. Closing it rolls it back.
"use strict";

const native = require("./native");
const { choice, knownOptions, onDisk, text, wholeNumber } = require("./arguments");
const { kDatabase, kHandle, requireOpen, whenOpen } = require("./level");
const { Store, methodsOf } = require("./store");

// Set by commit() and rollback().
const kEndedByCaller = Symbol("endedByCaller");

class Transaction extends Store {
  static OPTIONS = ["isolation", "readOnly", "durability", "sync", "timeout"];
  static #METHODS = methodsOf(Store, Transaction);

  #settings;
  #commits = false;
  #commitError;

  constructor(db, options) {
    const given = knownOptions(options, Transaction.OPTIONS);
    const settings = [
      choice(given.isolation ?? "serializable", "isolation",
        { serializable: true, snapshot: false }),
      Boolean(given.readOnly),
      onDisk(given),
      wholeNumber(given.timeout ?? 0, "timeout"),
    ];
    super({ implicitSnapshots: false, additionalMethods: Transaction.#METHODS },
      { keyEncoding: db.keyEncoding(), valueEncoding: db.valueEncoding() });
    this.#settings = settings;
    this[kDatabase] = db;
  }

  async _open() {
    // An ended transaction cannot be reopened.
    if (this[kHandle] !== undefined) requireOpen(this);
    this[kHandle] = native.begin(this[kDatabase][kHandle], ...this.#settings);
    this[kDatabase].attachResource(this);
  }

  // Must not throw: abstract-level would then take the transaction to be open again.
  async _close() {
    try {
      await native.end(this[kHandle], this.#commits);
    } catch (error) {
      this.#commitError = error;
    }
    this[kDatabase].detachResource(this);
  }

  async commit() {
    requireOpen(this);
    this.#commits = true;
    this[kEndedByCaller] = true;
    await this.close();
    if (this.#commitError) throw this.#commitError;
  }

  rollback() {
    this[kEndedByCaller] = true;
    return this.close();
  }

  savepoint(name) {
    return whenOpen(this, () => native.savepoint(this[kHandle], text(name, "the name")));
  }

  rollbackTo(name) {
    return whenOpen(this, () => native.rollbackTo(this[kHandle], text(name, "the name")));
  }
}

module.exports = { Transaction, kEndedByCaller };
