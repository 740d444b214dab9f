// The abstract-level interface on a native source, which is a database or a transaction.
"use strict";

const { markAsUntransferable } = require("node:worker_threads");
const { AbstractLevel, AbstractSnapshot } = require("abstract-level");
const native = require("./native");
const { failure, invalid, onDisk, ttlOf } = require("./arguments");
const { BufferView, Cursor, boundsOf } = require("./cursor");
const { FORMATS, withCheckedEncodings } = require("./encodings");
const { EntryIterator, KeyIterator, ValueIterator } = require("./iterators");
const { kDatabase, kScope, scopeOf, submit } = require("./joining");
const { takingPrefixes } = require("./prefixes");
const { Query } = require("./query");
const { READER_CALLS, checkCalls } = require("./signatures");

// The native handle of a database, transaction or snapshot.
const kHandle = Symbol("handle");

// Small values of synchronous gets share slabs, like the Buffers of Node's own pool.
const SLAB_BYTES = 16384;
const SLAB_RESERVE_BYTES = 512;
let slab;
let slabMemory;
let slabUsed = SLAB_BYTES;

function getBytesSync(source, key) {
  if (slabUsed > SLAB_BYTES - SLAB_RESERVE_BYTES) {
    slab = Buffer.allocUnsafeSlow(SLAB_BYTES);
    slabMemory = slab.buffer;
    slabUsed = 0;
    markAsUntransferable(slabMemory);
  }
  const size = native.getBytesSync(source, key, slab, slabUsed);
  if (typeof size !== "number") return size;
  const value = new BufferView(slabMemory, slabUsed, size);
  slabUsed += (size + 7) & ~7;
  return value;
}

class Snapshot extends AbstractSnapshot {
  constructor(db, options) {
    const handle = native.snapshot(db[kHandle]);
    // @ts-expect-error: abstract-level's types omit the options.
    super(options);
    this[kDatabase] = db;
    this[kHandle] = handle;
  }

  async _close() {
    await native.releaseSnapshot(this[kHandle]);
  }
}
checkCalls(Snapshot, READER_CALLS);

// The transaction that a call with these options goes to, if any.
const transactionOf = (level, options) =>
  (options?.snapshot ? undefined : scopeOf(level)?.transaction);

// Returns the handle that a call with these options goes to.
function sourceOf(level, options) {
  const snapshot = options?.snapshot;
  if (snapshot === undefined || snapshot === null) {
    const transaction = transactionOf(level);
    if (transaction) requireOpen(transaction);
    return (transaction ?? level)[kHandle];
  }
  if (snapshot[kDatabase] !== level) {
    throw invalid("the snapshot belongs to another database, or was passed to a transaction");
  }
  // Throws if the snapshot is closed.
  snapshot.ref();
  snapshot.unref();
  return snapshot[kHandle];
}

class Level extends takingPrefixes(AbstractLevel) {
  constructor(manifest, options) {
    super({
      encodings: FORMATS,
      has: true,
      getSync: true,
      signals: { iterators: true },
      ...manifest,
    }, withCheckedEncodings(options));
  }

  _get(key, options) {
    return submit(this, () =>
      native.get(sourceOf(this, options), key, options.valueEncoding === "utf8"));
  }

  _getSync(key, options) {
    const source = sourceOf(this, options);
    if (options.valueEncoding === "utf8") return native.getTextSync(source, key);
    return getBytesSync(source, key);
  }

  _getMany(keys, options) {
    return submit(this, () =>
      native.getMany(sourceOf(this, options), keys, options.valueEncoding === "utf8"));
  }

  async _has(key, options) {
    return (await this._hasMany([key], options))[0];
  }

  _hasMany(keys, options) {
    return submit(this, () => native.hasMany(sourceOf(this, options), keys));
  }

  _put(key, value, options) {
    return submit(this, () =>
      native.write(sourceOf(this), onDisk(options), key, value, ttlOf(options.ttl)));
  }

  _del(key, options) {
    return submit(this, () => native.write(sourceOf(this), onDisk(options), key));
  }

  _batch(operations, options) {
    const writes = [];
    let isOnDisk = onDisk(options);
    for (const operation of operations) {
      const ttl = operation.type === "put" ? ttlOf(operation.ttl ?? options.ttl) : undefined;
      if (onDisk(operation)) isOnDisk = true;
      writes.push(this.#keyOf(operation), operation.value, ttl);
    }
    return submit(this, () => native.writeMany(sourceOf(this), isOnDisk, writes));
  }

  _clear(options) {
    const { from, to } = boundsOf(options);
    const { reverse, limit, snapshot } = options;
    if (snapshot && scopeOf(this)) throw invalid("in a transaction, clear() takes no snapshot");
    return submit(this, () =>
      native.clear(sourceOf(this, options), onDisk(options), from, to, reverse, limit));
  }

  #cursor(options, query) {
    const transaction = this[kDatabase] === this ? transactionOf(this, options) : this;
    return new Cursor(sourceOf(this, options), options, transaction, query);
  }

  _iterator(options) {
    const query = options.query instanceof Query ? options.query : undefined;
    return new EntryIterator(this, options, this.#cursor(options, query));
  }

  _keys(options) {
    const cursor = this.#cursor({ ...options, keys: true, values: false });
    return new KeyIterator(this, options, cursor);
  }

  _values(options) {
    const cursor = this.#cursor({ ...options, keys: false, values: true });
    return new ValueIterator(this, options, cursor);
  }

  // abstract-level prefixes only the keys of its own sublevels. A transaction's batch may also name
  // those of its database, and a batch that has joined a transaction those of the transaction.
  #keyOf({ key, keyEncoding, sublevel }) {
    if (sublevel === undefined || sublevel === null) return key;
    const root = sublevel.db ?? sublevel;
    const isJoined = root[kScope] !== undefined && root[kScope] === scopeOf(this);
    if (root !== this && root !== this[kDatabase] && !isJoined) {
      throw invalid("the sublevel belongs to another database or transaction");
    }
    return sublevel.prefixKey(key, keyEncoding, false);
  }
}

function requireOpen(level) {
  if (level.status !== "open") throw failure("LEVEL_DATABASE_NOT_OPEN", "Database is not open");
}

// Runs `action` now, or once the database has opened.
async function whenOpen(level, action) {
  if (level.status === "opening") return level.deferAsync(() => whenOpen(level, action));
  requireOpen(level);
  return submit(level, action);
}

module.exports = { Level, Snapshot, kHandle, requireOpen, sourceOf, transactionOf, whenOpen };
