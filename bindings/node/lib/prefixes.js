// What databases, transactions and sublevels add to abstract-level alike. Above all, their range
// calls take a key prefix, which abstract-level would ignore, and so list or clear every key.
"use strict";

const { AsyncLocalStorage } = require("node:async_hooks");
const { AbstractChainedBatch, AbstractSublevel } = require("abstract-level");
const { invalid, isKey, ttlOf } = require("./arguments");
const { registerCheckedEncodings, withCheckedEncodings, withoutAlias } = require("./encodings");
const { kDatabase, scopeOf } = require("./joining");
const { BATCH_CALLS, SUBLEVEL, checkCalls, checkConstructor, forward } = require("./signatures");

const LAST_CODE_POINT = 0x10ffff;
const BOUNDS = ["gt", "gte", "lt", "lte"];

const isMissing = (options, name) => name in options && (options[name] ?? null) === null;
const compare = (a, b) => Buffer.compare(Buffer.from(a), Buffer.from(b));

// The first key after all that have the prefix; undefined if there is none.
function endOf(prefix) {
  const isText = typeof prefix === "string";
  const units = isText ? Array.from(prefix, (each) => each.codePointAt(0)) : Array.from(prefix);
  while (units.at(-1) === (isText ? LAST_CODE_POINT : 0xff)) units.pop();
  if (units.length === 0) return undefined;
  const last = units.pop();
  if (!isText) return Buffer.from([...units, last + 1]);
  return String.fromCodePoint(...units, last === 0xd7ff ? 0xe000 : last + 1); // no surrogate
}

// Takes a prefix, or options that may have one. Returns options with bounds instead, and without
// the undefined ones, which abstract-level would encode.
function rangeOf(level, given) {
  if (isKey(given)) return rangeOf(level, { prefix: given });
  if (!given) return given;
  const { prefix, ...range } = given;
  for (const name of BOUNDS) if (isMissing(range, name)) delete range[name];
  if (prefix === undefined) return range;
  const encoding = level.keyEncoding(range.keyEncoding);
  if (!isKey(prefix) || !["utf8", "buffer", "view"].includes(encoding.commonName)) {
    throw invalid("a prefix must be a string or bytes, and needs the keyEncoding utf8, buffer or view");
  }
  const start = encoding.encode(prefix);
  const end = endOf(start);
  const [lower, upper] = [range.gte ?? range.gt, range.lte ?? range.lt];
  if (lower === undefined || compare(encoding.encode(lower), start) < 0) {
    delete range.gt;
    range.gte = start;
  }
  if (end !== undefined && (upper === undefined || compare(encoding.encode(upper), end) >= 0)) {
    delete range.lte;
    range.lt = end;
  }
  return range;
}

// Refuses a range for clear() that a missing variable has widened.
function requireBounds(given) {
  const range = isKey(given) ? { prefix: given } : given ?? { prefix: undefined };
  // An empty start is meant if the range has an end, or comes from a feed.
  const isEmpty = (name) => range[name]?.length === 0 &&
    (name === "prefix" || !("lt" in range || "lte" in range || "type" in range));
  const missing = ["prefix", ...BOUNDS].find((name) => isMissing(range, name) || isEmpty(name));
  if (missing) throw invalid(`the ${missing} to clear is missing; clear() alone deletes all keys`);
  if ("type" in range && !(range.type === "clear" && "gte" in range)) {
    throw invalid("clear() takes a prefix or a range; deleteWhere() takes a filter");
  }
}

class CheckedBatch extends AbstractChainedBatch {}
checkCalls(CheckedBatch, BATCH_CALLS);

// Copies Buffers, so that the caller may reuse them before write().
class ChainedBatch extends CheckedBatch {
  #operations = [];
  #refusal;

  constructor(db) {
    // @ts-expect-error: abstract-level's types omit the options.
    super(db, { add: true });
  }

  // abstract-level's suite passes a second key, and then clears the batch. So write() refuses it.
  /** @type {(key: any, ...rest: any[]) => this} */
  del(key, ...rest) {
    if (!isKey(rest[0])) return Reflect.apply(super.del, this, [key, ...rest]);
    this.#refusal = invalid("a batch's del() takes one key; call it for each");
    return super.del(key);
  }

  _add(operation) {
    if (operation.type === "put") ttlOf(operation.ttl);
    /** @param {any} data */
    const copy = (data) => (ArrayBuffer.isView(data) ? Buffer.from(
      new Uint8Array(data.buffer, data.byteOffset, data.byteLength)) : data);
    operation.key = copy(operation.key);
    operation.value = copy(operation.value);
    this.#operations.push(operation);
  }

  _clear() {
    this.#operations = [];
    this.#refusal = undefined;
  }

  async _write(options) {
    if (this.#refusal) throw this.#refusal;
    return this.db._batch(this.#operations, options);
  }
}

/**
 * @typedef {new (...args: any[]) => import("abstract-level").AbstractLevel<any, any, any>} Class
 * @param {Class} Base
 */
function takingPrefixes(Base) {
  return class extends Base {
    /** @param {any[]} args */
    constructor(...args) {
      super(...args);
      registerCheckedEncodings(this);
    }

    keyEncoding(encoding) {
      return super.keyEncoding(withoutAlias(encoding));
    }

    valueEncoding(encoding) {
      return super.valueEncoding(withoutAlias(encoding));
    }

    // A call that waits for the opening stays in its caller's transaction.
    defer(action, options) {
      super.defer(AsyncLocalStorage.bind(() => forward(action)), options);
    }

    deferAsync(action, options) {
      return super.deferAsync(AsyncLocalStorage.bind(action), options);
    }

    // Listeners learn of a write that has joined a transaction once it has committed.
    emit(event, ...args) {
      const root = /** @type {any} */ (this).db ?? this;
      const isWrite = event === "write" || event === "clear";
      const scope = isWrite && root[kDatabase] === root && scopeOf(root);
      if (!scope) return super.emit(event, ...args);
      scope.events.push(() => super.emit(event, ...args));
      return this.listenerCount(event) > 0;
    }

    async clear(...args) {
      if (args.length > 0) requireBounds(args[0]);
      return super.clear(rangeOf(this, args[0]));
    }

    iterator(options) {
      return super.iterator(rangeOf(this, options));
    }

    keys(options) {
      return super.keys(rangeOf(this, options));
    }

    values(options) {
      return super.values(rangeOf(this, options));
    }

    _assertValidKey(key) {
      if (Number.isNaN(key)) throw invalid("the key is NaN");
      // @ts-expect-error: abstract-level's types omit it.
      super._assertValidKey(key);
    }

    _chainedBatch() {
      return new ChainedBatch(this);
    }

    _sublevel(name, options) {
      if (![name].flat().every((part) => typeof part === "string")) {
        throw invalid("a sublevel's name must be a string or an array of strings");
      }
      const sublevel = new Sublevel(this, name, withCheckedEncodings(options));
      // @ts-expect-error: abstract-level's types omit `noop`.
      if (this.hooks.newsub.noop) checkConstructor(sublevel, "sublevel", options, SUBLEVEL);
      return sublevel;
    }
  };
}

class Sublevel extends takingPrefixes(AbstractSublevel) {
  static {
    for (const name of ["_get", "_getMany", "_has", "_hasMany", "_put", "_del", "_batch", "_clear",
      "_iterator", "_keys", "_values"]) {
      this.prototype[name] = function (...args) {
        return forward(() => AbstractSublevel.prototype[name].apply(this, args));
      };
    }
  }

  /** @returns {any} A key under `utf8` is a Buffer if it is not UTF-8. */
  prefixKey(key, format, local) {
    const isBytes = format === "utf8" && Buffer.isBuffer(key);
    return super.prefixKey(key, isBytes ? "buffer" : format, local);
  }
}
checkCalls(Sublevel);

module.exports = { rangeOf, takingPrefixes };
