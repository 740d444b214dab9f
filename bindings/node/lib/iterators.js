// abstract-level's three iterators, and the synchronous one.
"use strict";

const { AbstractIterator, AbstractKeyIterator, AbstractValueIterator } = require("abstract-level");
const { failure } = require("./arguments");
const { Cursor } = require("./cursor");
const { READER_CALLS, checkCalls, checkCount } = require("./signatures");

function iteratorClass(Base, take) {
  class Checked extends Base {
    #cursor;

    constructor(db, options, cursor) {
      super(db, options);
      this.#cursor = cursor;
      cursor.transaction?.attachResource(this);
    }

    next() {
      if (arguments[0] === undefined) return super.next();
      return Promise.try(checkCount, "next", arguments, 0);
    }

    // Not async, which saves a promise for each entry that is in the chunk.
    _next() {
      const cursor = this.#cursor;
      if (cursor.mustRead) return cursor.read(1, this.limit - this.count).then(() => this._next());
      return cursor.available > 0 ? take(cursor) : undefined;
    }

    async _nextv(size) {
      const cursor = this.#cursor;
      if (cursor.mustRead) await cursor.read(size, this.limit - this.count);
      const items = new Array(Math.min(size, cursor.available));
      for (let i = 0; i < items.length; i++) items[i] = take(cursor);
      return items;
    }

    _seek(target) {
      this.#cursor.seek(target);
    }

    async _close() {
      await this.#cursor.release(false);
      this.#cursor.transaction?.detachResource(this);
    }
  }
  checkCalls(Checked, READER_CALLS);
  return Checked;
}

const EntryIterator = iteratorClass(AbstractIterator, (cursor) => cursor.takeEntry());
const KeyIterator = iteratorClass(AbstractKeyIterator, (cursor) => cursor.takeKey());
const ValueIterator = iteratorClass(AbstractValueIterator, (cursor) => cursor.takeValue());

// A class, because a generator takes twice as long for each entry.
class SyncIterator extends /** @type {any} */ (Iterator) {
  #db;
  /** @type {InstanceType<typeof Cursor> | undefined} */
  #cursor;
  #keyEncoding;
  #valueEncoding;
  #remaining;
  #ended = false;

  constructor(db, source, options) {
    super();
    const keyEncoding = db.keyEncoding(options.keyEncoding);
    const valueEncoding = db.valueEncoding(options.valueEncoding);
    const encoded = { ...options, keyEncoding: keyEncoding.format };
    encoded.valueEncoding = valueEncoding.format;
    for (const bound of ["gt", "gte", "lt", "lte"]) {
      if (options[bound] !== undefined) encoded[bound] = keyEncoding.encode(options[bound]);
    }
    this.#db = db;
    this.#cursor = new Cursor(source, encoded, undefined, true);
    this.#keyEncoding = keyEncoding;
    this.#valueEncoding = valueEncoding;
    const { limit } = options;
    this.#remaining = Number.isInteger(limit) && limit >= 0 ? limit : Infinity;
    db.attachResource(this);
  }

  next() {
    const cursor = this.#cursor;
    if (cursor === undefined) {
      if (this.#ended) return { value: undefined, done: true };
      throw failure("LEVEL_ITERATOR_NOT_OPEN", "Iterator is not open: cannot read after close()");
    }
    try {
      if (this.#remaining > 0 && cursor.mustRead) cursor.readSync(this.#remaining);
      if (this.#remaining-- <= 0 || cursor.available === 0) return this.return();
      return { value: this.#decode(cursor.takeEntry()), done: false };
    } catch (error) {
      this.close();
      throw error;
    }
  }

  return() {
    this.#ended = true;
    this.close();
    return { value: undefined, done: true };
  }

  close() {
    this.#cursor?.release(true);
    this.#cursor = undefined;
    this.#db.detachResource(this);
  }

  #decode(entry) {
    try {
      if (entry[0] !== undefined) entry[0] = this.#keyEncoding.decode(entry[0]);
      if (entry[1] !== undefined) entry[1] = this.#valueEncoding.decode(entry[1]);
      return entry;
    } catch (cause) {
      throw failure("LEVEL_DECODE_ERROR", "Iterator could not decode data", { cause });
    }
  }
}

module.exports = { EntryIterator, KeyIterator, SyncIterator, ValueIterator };
