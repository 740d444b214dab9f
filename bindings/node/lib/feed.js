// The change feed, as an asynchronous iterator of commits.
"use strict";

const native = require("./native");
const { failure, text, textOrBytes } = require("./arguments");
const { columnsOf, formatOf, throwIfAborted, watchSignal } = require("./cursor");
const { sourceOf, whenOpen } = require("./level");
const { paced } = require("./pacing");
const { READER_CALLS, checkCalls } = require("./signatures");

// By Change::Kind in include/ashlar/changes.h.
const TYPES = ["put", "del", "clear", "collection", "piece"];

// A Buffer that shares no memory with its page.
const bytesOf = (data) =>
  Buffer.from(new Uint8Array(typeof data === "string" ? Buffer.from(data) : data).buffer);
const owned = (data) => (typeof data === "string" ? data : bytesOf(data));

class ChangeFeed {
  #db;
  #signal;
  #keyEncoding;
  #valueEncoding;
  #opening;
  #handle = 0;
  #token;
  #stopWatching;
  #isClosed = false;
  #commits = this.#generate();

  constructor(db, options) {
    const given = options ?? {};
    this.#db = db;
    this.#signal = given.signal;
    this.#keyEncoding = db.keyEncoding(given.keyEncoding);
    this.#valueEncoding = db.valueEncoding(given.valueEncoding);
    this.#token = text(given.after ?? "", "after");
    const prefix = textOrBytes(given.prefix ?? "", "prefix");
    const open = () => this.#open(prefix, given);
    this.#opening = db.status === "opening" ? whenOpen(db, open) : open();
    this.#opening?.catch(() => {}); // next() reports the error
  }

  get token() {
    return this.#token;
  }

  [Symbol.asyncIterator]() {
    return this;
  }

  next() {
    return this.#commits.next();
  }

  return() {
    this.#release();
    return this.#commits.return(undefined);
  }

  async close() {
    await this.return();
  }

  [Symbol.asyncDispose]() {
    return this.close();
  }

  #open(prefix, options) {
    if (this.#isClosed || this.#signal?.aborted) return undefined;
    const { handle, token } =
      native.openFeed(sourceOf(this.#db, options), prefix, this.#token, Boolean(options.defer));
    this.#handle = handle;
    this.#db.attachResource(this);
    this.#stopWatching = watchSignal(this.#signal, () => this.#release());
    if (typeof token !== "string") return token.then((first) => (this.#token = first));
    this.#token = token;
    return undefined;
  }

  #release() {
    this.#isClosed = true;
    this.#stopWatching?.();
    this.#db.detachResource(this);
    native.releaseFeed(this.#handle);
  }

  #mayContinue() {
    throwIfAborted(this.#signal);
    return !this.#isClosed;
  }

  async *#generate() {
    const keyFormat = formatOf(true, this.#keyEncoding.format);
    const valueFormat = formatOf(true, this.#valueEncoding.format);
    try {
      await this.#opening;
      while (this.#mayContinue()) {
        const [list, chunk, tokens, lastToken] =
          await paced(() => native.readFeed(this.#handle, keyFormat, valueFormat));
        const [keys, values] = columnsOf(chunk, keyFormat, valueFormat);
        const numbers = JSON.parse(`[${list.slice(0, -1)}]`);
        let [entry, at] = [0, 0];
        for (const token of tokens) {
          if (!this.#mayContinue()) return;
          const [sequence, time, more, count] = numbers.slice(at, at += 4);
          const changes = [];
          for (; changes.length < count; entry++) {
            changes.push(this.#decode(keys.at(entry), values.at(entry), numbers.slice(at, at += 4)));
          }
          this.#token = token;
          yield { sequence, time: new Date(time), token, more: more === 1, changes };
        }
        this.#token = lastToken;
      }
    } catch (error) {
      if (this.#mayContinue()) throw error;
    } finally {
      this.#release();
    }
  }

  #decode(key, value, [kind, offset, size, expiresAt]) {
    const type = TYPES[kind];
    // A bound need not be a key that the encoding could have produced.
    if (type === "clear") {
      return { type, gte: bytesOf(key), ...(value.length > 0 && { lt: bytesOf(value) }) };
    }
    try {
      /** @type {any} */
      const change = { type, key: this.#keyEncoding.decode(owned(key)) };
      if (type === "put") change.value = this.#valueEncoding.decode(owned(value));
      if (type === "piece") Object.assign(change, { value: bytesOf(value), offset, size });
      if (expiresAt > 0) change.expiresAt = new Date(expiresAt);
      return change;
    } catch (cause) {
      const message = `The change feed could not decode the entry ${JSON.stringify(String(key))}`;
      throw failure("LEVEL_DECODE_ERROR", message, { cause });
    }
  }
}
checkCalls(ChangeFeed, READER_CALLS);

module.exports = { ChangeFeed };
