// The JavaScript side of a native reader: its bounds, and the chunk of entries that it read last.
"use strict";

const { markAsUntransferable } = require("node:worker_threads");
const native = require("./native");
const { failure } = require("./arguments");
const { textOrBuffer } = require("./encodings");
const { scopeOf, submit } = require("./joining");
const { USES } = require("./query");

// Format in native/reader.h.
const SKIP = 0;
const TEXT = 1;
const BUFFER = 2;

// Chunks start small, because many callers want only the first few entries.
const FIRST_CHUNK_ENTRIES = 16;
const MAXIMUM_CHUNK_ENTRIES = 1024;

// Creates a Buffer on existing memory, several times faster than subarray().
const BufferView = Buffer[Symbol.species];

const successor = (key) => Buffer.concat([Buffer.from(key), Buffer.of(0)]);

// Converts encoded range options to [from, to). An undefined `to` means no upper bound.
function boundsOf({ gt, gte, lt, lte }) {
  return {
    from: Buffer.from(gte ?? (gt === undefined ? "" : successor(gt))),
    to: lte === undefined ? (lt === undefined ? undefined : Buffer.from(lt)) : successor(lte),
  };
}

function formatOf(wanted, encoding) {
  if (wanted === false) return SKIP;
  return encoding === "utf8" ? TEXT : BUFFER;
}

// The keys or the values of a chunk.
class Column {
  constructor(format, data, ends, count) {
    this.format = format;
    this.data = data;
    this.memory = format === BUFFER ? data.buffer : undefined;
    this.offset = format === BUFFER ? data.byteOffset : 0;
    this.ends = ends;
    // Transferring one entry's memory would empty the others.
    if (this.memory && count > 1) markAsUntransferable(this.memory);
  }

  at(index) {
    if (this.format === SKIP) return undefined;
    const start = index === 0 ? 0 : this.ends[index - 1];
    const end = this.ends[index];
    if (this.memory) return new BufferView(this.memory, this.offset + start, end - start);
    if (typeof this.data === "string") return this.data.substring(start, end);
    const text = this.data.toString("utf8", start, end);
    if (!text.includes("\ufffd")) return text;
    return textOrBuffer(Buffer.from(this.data.subarray(start, end)));
  }
}

// Calls `abort` when the signal fires. Returns the function that stops listening.
function watchSignal(signal, abort) {
  signal?.addEventListener("abort", abort, { once: true });
  return () => signal?.removeEventListener("abort", abort);
}

function throwIfAborted(signal) {
  if (!signal?.aborted) return;
  const error = failure("LEVEL_ABORTED", "Operation has been aborted");
  throw Object.assign(error, { name: "AbortError", cause: signal.reason });
}

class Cursor {
  #handle;
  #query;
  #bounds;
  #reverse;
  #signal;
  #stopWatching;
  #keyFormat;
  #valueFormat;
  #chunkEntries = FIRST_CHUNK_ENTRIES;
  #entriesRead = 0;
  #keys;
  #values;
  #count = 0;
  #position = 0;
  #isLast = false;

  // `options` are those of abstract-level's _iterator(), and the `transaction` that it reads in.
  // With a `query`, it has no bounds.
  constructor(source, options, query, synchronous = false) {
    this.#query = query;
    this.#bounds = boundsOf(options);
    this.#reverse = Boolean(options.reverse);
    this.transaction = options.transaction;
    this.#signal = options.signal;
    this.#keyFormat = formatOf(options.keys, options.keyEncoding);
    this.#valueFormat = formatOf(options.values, options.valueEncoding);
    this.#stopWatching = watchSignal(this.#signal, () => native.abort(this.#handle));
    this.#handle = query
      ? native.openQuery(source, query, USES.rows)
      : native.openRange(source, this.#bounds.from, this.#bounds.to, this.#reverse, synchronous,
        Number.isInteger(options.limit) && options.limit >= 0);
  }

  // The number of entries that can be taken without a read.
  get available() {
    return this.#count - this.#position;
  }

  get mustRead() {
    return this.#position === this.#count && !this.#isLast;
  }

  takeKey() {
    return this.#keys.at(this.#position++);
  }

  takeValue() {
    return this.#values.at(this.#position++);
  }

  takeEntry() {
    return [this.#keys.at(this.#position), this.#values.at(this.#position++)];
  }

  // Reads about `wanted` entries, and at most `limit`.
  async read(wanted, limit) {
    const size = this.#nextSize(wanted, limit);
    const read = () => native.read(this.#handle, size, this.#keyFormat, this.#valueFormat);
    const { transaction } = this;
    const chunk = await (transaction ? scopeOf(transaction).track(submit(transaction, read))
      : read());
    throwIfAborted(this.#signal);
    this.#accept(chunk);
  }

  readSync(limit) {
    const size = this.#nextSize(1, limit);
    this.#accept(native.readSync(this.#handle, size, this.#keyFormat, this.#valueFormat));
  }

  seek(target) {
    if (this.#query) throw failure("LEVEL_NOT_SUPPORTED", "A query does not support seek()");
    const key = Buffer.from(target);
    const { from, to } = this.#bounds;
    if (key.compare(from) < 0 || (to !== undefined && key.compare(to) >= 0)) {
      native.seek(this.#handle, "", "");
    } else if (this.#reverse) {
      native.seek(this.#handle, from, successor(key));
    } else {
      native.seek(this.#handle, key, to);
    }
    this.#chunkEntries = FIRST_CHUNK_ENTRIES;
    this.#position = this.#count;
    this.#isLast = false;
  }

  // May return a promise, which never rejects.
  release(synchronous) {
    this.#stopWatching();
    this.#keys = this.#values = undefined;
    const released = native.releaseReader(this.#handle, synchronous);
    const isInOpenTransaction = this.transaction?.status === "open";
    return released && isInOpenTransaction ? scopeOf(this.transaction).track(released) : released;
  }

  #nextSize(wanted, limit) {
    // A transaction's commit depends on how far it has read, so it reads little ahead.
    const ahead = this.transaction ? Math.floor(this.#entriesRead / 8) : this.#chunkEntries;
    const size = Math.min(Math.max(wanted, ahead), limit, Number.MAX_SAFE_INTEGER);
    this.#chunkEntries = Math.min(this.#chunkEntries * 4, MAXIMUM_CHUNK_ENTRIES);
    return size;
  }

  #accept({ count, keys, values, ends, isLast, resumeToken }) {
    this.#keys = new Column(this.#keyFormat, keys, ends, count);
    this.#values = new Column(this.#valueFormat, values, ends.subarray(ends.length - count), count);
    this.#count = count;
    this.#entriesRead += count;
    this.#position = 0;
    this.#isLast = isLast;
    if (this.#query) this.#query.resumeToken = resumeToken;
  }
}

module.exports = { BufferView, Cursor, boundsOf, throwIfAborted, watchSignal };
