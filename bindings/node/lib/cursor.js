// The JavaScript side of a native reader: its bounds, and the chunk of entries that it read last.
"use strict";

const { markAsUntransferable } = require("node:worker_threads");
const native = require("./native");
const { failure } = require("./arguments");
const { textOrBuffer } = require("./encodings");
const { scopeOf, submit } = require("./joining");
const { paced } = require("./pacing");
const { USES } = require("./query");

// Format in native/reader.h.
const SKIP = 0;
const TEXT = 1;
const BUFFER = 2;
const ENDS_BYTES = 8;

// Chunks start small, because many callers want only the first few entries.
const FIRST_CHUNK_ENTRIES = 16;
const MAXIMUM_CHUNK_ENTRIES = 1024;
// With a limit of at most this, the caller wants all, and one chunk has them.
const PAGE_ENTRIES = 100;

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
  // `ends` has eight bytes for each entry, of which this column's four start at `field`.
  constructor(format, data, ends, field) {
    this.format = format;
    this.data = data;
    this.memory = format === BUFFER ? data.buffer : undefined;
    this.offset = format === BUFFER ? data.byteOffset : 0;
    this.ends = ends;
    this.field = field;
    // Transferring one entry's memory would empty the others.
    if (this.memory && ends.length > ENDS_BYTES) markAsUntransferable(this.memory);
  }

  #endOf(index) {
    const { ends } = this;
    const at = index * ENDS_BYTES + this.field;
    return ends.charCodeAt(at) + (ends.charCodeAt(at + 1) << 8) + (ends.charCodeAt(at + 2) << 16) +
      ends.charCodeAt(at + 3) * 2 ** 24;
  }

  at(index) {
    if (this.format === SKIP) return undefined;
    const start = index === 0 ? 0 : this.#endOf(index - 1);
    const end = this.#endOf(index);
    if (this.memory) return new BufferView(this.memory, this.offset + start, end - start);
    if (typeof this.data === "string") return this.data.substring(start, end);
    const text = this.data.toString("utf8", start, end);
    if (!text.includes("\ufffd")) return text;
    return textOrBuffer(Buffer.from(this.data.subarray(start, end)));
  }
}

/** @type {(chunk: native.Chunk, keyFormat: number, valueFormat: number) => [Column, Column]} */
const columnsOf = (chunk, keyFormat, valueFormat) =>
  [new Column(keyFormat, chunk[1], chunk[0], 0),
    new Column(valueFormat, chunk[2], chunk[0], ENDS_BYTES / 2)];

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
  /** @type {any} */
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

  // `options` are those of abstract-level's _iterator(). With a `query`, it has no bounds.
  constructor(source, options, transaction, query, synchronous = false) {
    this.#query = query;
    this.#bounds = query ? undefined : boundsOf(options);
    this.#reverse = Boolean(options.reverse);
    this.transaction = transaction;
    this.#signal = options.signal;
    this.#keyFormat = formatOf(options.keys, options.keyEncoding);
    this.#valueFormat = formatOf(options.values, options.valueEncoding);
    this.#stopWatching = watchSignal(this.#signal, () => native.abort(this.#handle));
    this.#handle = query
      ? query.passTo(native.openQuery, source, USES.rows)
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

  // Undoes the last take.
  putBack() {
    this.#position--;
  }

  // Reads about `wanted` entries, and at most `limit`.
  async read(wanted, limit) {
    const size = this.#nextSize(wanted, limit);
    const read = () =>
      native.read(this.#handle, size, this.#keyFormat, this.#valueFormat, size === limit);
    const { transaction } = this;
    const chunk = await (transaction ? scopeOf(transaction).track(submit(transaction, read))
      : paced(read));
    throwIfAborted(this.#signal);
    this.#accept(chunk);
  }

  readSync(limit) {
    const size = this.#nextSize(1, limit);
    this.#accept(
      native.readSync(this.#handle, size, this.#keyFormat, this.#valueFormat, size === limit));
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
    this.#position = this.#count;
    const released = native.releaseReader(this.#handle, synchronous);
    const isInOpenTransaction = this.transaction?.status === "open";
    return released && isInOpenTransaction ? scopeOf(this.transaction).track(released) : released;
  }

  #nextSize(wanted, limit) {
    // A transaction's commit depends on how far it has read, so it reads little ahead.
    const isPage = this.#query?.limit > 0 && this.#query.limit <= PAGE_ENTRIES;
    const ahead = this.transaction ? Math.floor(this.#entriesRead / 8)
      : isPage ? PAGE_ENTRIES : this.#chunkEntries;
    const size = Math.min(Math.max(wanted, ahead), limit, Number.MAX_SAFE_INTEGER);
    this.#chunkEntries = Math.min(this.#chunkEntries * 4, MAXIMUM_CHUNK_ENTRIES);
    return size;
  }

  /** @param {native.Chunk} chunk */
  #accept(chunk) {
    [this.#keys, this.#values] = columnsOf(chunk, this.#keyFormat, this.#valueFormat);
    this.#count = chunk[0].length / ENDS_BYTES;
    this.#entriesRead += this.#count;
    this.#position = 0;
    this.#isLast = chunk[3] !== undefined;
    if (this.#query) this.#query.resumeToken = chunk[3];
  }
}

module.exports = { BufferView, Cursor, boundsOf, columnsOf, formatOf, throwIfAborted, watchSignal };
