// The change feed, as an asynchronous iterator of commits.
"use strict";

const native = require("./native");
const { failure, text, textOrBytes } = require("./arguments");
const { throwIfAborted, watchSignal } = require("./cursor");
const { sourceOf, whenOpen } = require("./level");
const { READER_CALLS, checkCalls } = require("./signatures");

// By Change::Kind in include/ashlar/changes.h.
const TYPES = ["put", "del", "clear", "collection", "piece"];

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
    const [keys, values] = [this.#keyEncoding.format, this.#valueEncoding.format];
    try {
      await this.#opening;
      while (this.#mayContinue()) {
        const page = await native.readFeed(this.#handle, keys === "utf8", values === "utf8");
        for (const commit of page.commits) {
          if (!this.#mayContinue()) return;
          const changes = commit.changes.map((change) => this.#decode(change));
          this.#token = commit.token;
          yield { ...commit, time: new Date(commit.time), changes };
        }
        this.#token = page.token;
      }
    } catch (error) {
      if (this.#mayContinue()) throw error;
    } finally {
      this.#release();
    }
  }

  #decode({ kind, key, value, offset, size, expiresAt }) {
    const type = TYPES[kind];
    // A bound need not be a key that the encoding could have produced.
    if (type === "clear") return { type, gte: key, ...(value.length > 0 && { lt: value }) };
    try {
      return {
        type,
        key: this.#keyEncoding.decode(key),
        ...(type === "put" && { value: this.#valueEncoding.decode(value) }),
        ...(type === "piece" && { value, offset, size }),
        ...(expiresAt > 0 && { expiresAt: new Date(expiresAt) }),
      };
    } catch (cause) {
      const message = `The change feed could not decode the entry ${JSON.stringify(String(key))}`;
      throw failure("LEVEL_DECODE_ERROR", message, { cause });
    }
  }
}
checkCalls(ChangeFeed, READER_CALLS);

module.exports = { ChangeFeed };
