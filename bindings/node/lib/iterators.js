// abstract-level's three iterators, and the synchronous one.
"use strict";

const { AbstractIterator, AbstractKeyIterator, AbstractValueIterator } = require("abstract-level");
const { failure } = require("./arguments");
const { Cursor } = require("./cursor");
const { READER_CALLS, checkCalls, checkCount } = require("./signatures");

const ENTRIES_PER_READ_OF_ALL = 1000;
// The symbols under which abstract-level passes an iterator's encodings.
const { keyEncoding: kKeyEncoding, valueEncoding: kValueEncoding } =
  /** @type {any} */ (AbstractIterator);

function decodeEntry(entry, keyEncoding, valueEncoding) {
  if (entry[0] !== undefined) entry[0] = keyEncoding.decode(entry[0]);
  if (entry[1] !== undefined) entry[1] = valueEncoding.decode(entry[1]);
  return entry;
}

function iteratorClass(Base, take, decode) {
  class Checked extends Base {
    #cursor;
    #options;
    // The entries that a `for await` has taken past abstract-level.
    #bypassed = 0;

    constructor(db, options, cursor) {
      super(db, options);
      this.#cursor = cursor;
      this.#options = options;
      cursor.transaction?.attachResource(this);
    }

    get count() {
      return super.count + this.#bypassed;
    }

    // abstract-level's generator makes six promises for each entry. This makes one for an entry
    // that is in the chunk, and leaves all other cases to that generator.
    [Symbol.asyncIterator]() {
      const generator = super[Symbol.asyncIterator]();
      const resume = generator.next.bind(generator);
      const cursor = this.#cursor;
      const { signal, snapshot } = this.#options;
      let [resumed, answered] = [0, 0];
      generator.next = () => {
        const isPaused = answered > 0 && answered === resumed;
        if (isPaused && cursor.available > 0 && !signal?.aborted && !snapshot) {
          try {
            const value = decode(take(cursor), this[kKeyEncoding], this[kValueEncoding]);
            this.#bypassed++;
            return Promise.resolve({ value, done: false });
          } catch {
            cursor.putBack();
          }
        }
        resumed++;
        return resume().then((result) => {
          answered++;
          return result;
        });
      };
      return generator;
    }

    next() {
      if (arguments[0] === undefined) return super.next();
      return Promise.try(checkCount, "next", arguments, 0);
    }

    // Not async, which saves a promise for each entry that is in the chunk.
    _next() {
      const cursor = this.#cursor;
      if (this.#mustRead) return cursor.read(1, this.limit - this.count).then(() => this._next());
      return cursor.available > 0 ? take(cursor) : undefined;
    }

    async _nextv(size) {
      const cursor = this.#cursor;
      if (this.#mustRead) await cursor.read(size, this.limit - this.count);
      const items = new Array(Math.min(size, cursor.available));
      for (let i = 0; i < items.length; i++) items[i] = take(cursor);
      return items;
    }

    async _all() {
      const cursor = this.#cursor;
      const items = [];
      for (const left = this.limit - this.count; ;) {
        while (cursor.available > 0) items.push(take(cursor));
        if (!cursor.mustRead || items.length >= left) return items;
        await cursor.read(ENTRIES_PER_READ_OF_ALL, left - items.length);
      }
    }

    get #mustRead() {
      return this.#cursor.mustRead && this.count < this.limit;
    }

    _seek(target) {
      this.#cursor.seek(target);
    }

    async _close() {
      const released = this.#cursor.release(false);
      if (released) await released;
      this.#cursor.transaction?.detachResource(this);
    }
  }
  checkCalls(Checked, READER_CALLS);
  return Checked;
}

const EntryIterator = iteratorClass(AbstractIterator, (cursor) => cursor.takeEntry(), decodeEntry);
const KeyIterator = iteratorClass(AbstractKeyIterator, (cursor) => cursor.takeKey(),
  (key, keyEncoding) => keyEncoding.decode(key));
const ValueIterator = iteratorClass(AbstractValueIterator, (cursor) => cursor.takeValue(),
  (value, _, valueEncoding) => valueEncoding.decode(value));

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
    this.#cursor = new Cursor(source, encoded, options.transaction, undefined, true);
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
      return decodeEntry(entry, this.#keyEncoding, this.#valueEncoding);
    } catch (cause) {
      throw failure("LEVEL_DECODE_ERROR", "Iterator could not decode data", { cause });
    }
  }
}

module.exports = { EntryIterator, KeyIterator, SyncIterator, ValueIterator };
