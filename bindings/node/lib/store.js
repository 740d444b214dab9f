// What databases and transactions offer beyond abstract-level: synchronous writes and scans, TTL,
// counters, updates and queries.
"use strict";

const { types } = require("node:util");
const native = require("./native");
const { failure, invalid, onDisk, text, textOrBytes, ttlOf } = require("./arguments");
const { throwIfAborted, watchSignal } = require("./cursor");
const { SyncIterator } = require("./iterators");
const { Level, kDatabase, kWatch, requireOpen, sourceOf, targetOf, whenOpen } = require("./level");
const { rangeOf } = require("./prefixes");
const { Query, groupingOf, noFilter, updateText } = require("./query");

const FIND_OPTIONS = [...Query.FIND_OPTIONS, "keyEncoding", "valueEncoding"];
const DELETE_OPTIONS = [...Query.WRITE_OPTIONS, "inBatches"];
const UPDATE_OPTIONS = [...DELETE_OPTIONS, "upsert", "upsertKey"];
const BATCH_OPTIONS = ["inBatches", "job", "progress", "signal"];
// By CollectionValue::Type in include/ashlar/collection.h: hash, list, set and sorted set.
const COLLECTIONS = {
  1: (elements) => new Map(elements.map(({ member, value }) => [member, value])),
  2: (elements) => elements.map(({ member }) => member),
  3: (elements) => new Set(elements.map(({ member }) => member)),
  4: (elements) => new Map(elements.map(({ member, score }) => [member, score])),
};

// Without `update` it deletes. Resolves to the number of documents.
async function runBatchJob(reader, update, { job, progress }) {
  if (job === "") throw invalid("the job's name is empty");
  if (progress !== undefined && typeof progress !== "function") {
    throw invalid("progress must be a function");
  }
  await native.startBatchJob(reader, update, text(job ?? "", "job"));
  for (let reported = 0, isFinished = false; !isFinished;) {
    const { changed, finished } = await native.advanceBatchJob(reader);
    if (changed !== reported) await progress?.(changed);
    reported = changed;
    isFinished = finished;
  }
  return (await native.advanceBatchJob(reader)).changed;
}

// The `additionalMethods` of a manifest: the public methods that these classes define.
function methodsOf(...classes) {
  const names = classes.flatMap(({ prototype }) =>
    Object.entries(Object.getOwnPropertyDescriptors(prototype))
      .filter(([name, { value }]) => value && name !== "constructor" && !name.startsWith("_"))
      .map(([name]) => [name, true]));
  return Object.fromEntries(names);
}

function encodeKey(level, key, options) {
  level._assertValidKey(key);
  return level.keyEncoding(options?.keyEncoding).encode(key);
}

class Store extends Level {
  putSync(key, value, options) {
    this.#requireSyncWrites();
    // @ts-expect-error: abstract-level's types omit its protected methods.
    this._assertValidValue(value);
    const encodedKey = encodeKey(this, key, options);
    const valueEncoding = this.valueEncoding(options?.valueEncoding);
    const encodedValue = valueEncoding.encode(value);
    native.writeSync(targetOf(this), onDisk(options), encodedKey, encodedValue,
      ttlOf(options?.ttl));
    if (this.listenerCount("write") === 0) return;
    this.#emitWrite({ type: "put", key, encodedKey, value, valueEncoding, encodedValue }, options);
  }

  delSync(key, options) {
    this.#requireSyncWrites();
    const encodedKey = encodeKey(this, key, options);
    native.writeSync(targetOf(this), onDisk(options), encodedKey);
    if (this.listenerCount("write") > 0) this.#emitWrite({ type: "del", key, encodedKey }, options);
  }

  entriesSync(options) {
    requireOpen(this);
    const inTransaction = this[kDatabase] !== this;
    const range = { ...rangeOf(this, options), inTransaction };
    return new SyncIterator(this, sourceOf(this, range), range);
  }

  getCollection(key, options) {
    return whenOpen(this, async () => {
      const found = await native.getCollection(sourceOf(this, options),
        encodeKey(this, key, options), options?.valueEncoding !== "buffer");
      return found && COLLECTIONS[found.type](found.elements);
    });
  }

  ttl(key, options) {
    return whenOpen(this, () => native.ttl(sourceOf(this, options), encodeKey(this, key, options)));
  }

  expire(key, when, options) {
    return whenOpen(this, () => {
      const time = types.isDate(when) ? when.getTime() : when;
      if (!Number.isFinite(time)) {
        throw invalid("the expiry must be a Date or a number of milliseconds from now");
      }
      return native.expire(targetOf(this), onDisk(options), encodeKey(this, key, options), time,
        !types.isDate(when));
    });
  }

  persist(key, options) {
    return whenOpen(this, () =>
      native.persist(targetOf(this), onDisk(options), encodeKey(this, key, options)));
  }

  increment(key, delta = 1, options) {
    return whenOpen(this, async () => {
      if (typeof delta !== "bigint" && !Number.isSafeInteger(delta)) {
        throw invalid("the delta must be a safe integer or a BigInt");
      }
      const sum = await native.increment(targetOf(this), onDisk(options),
        encodeKey(this, key, options), BigInt(delta), ttlOf(options?.ttl));
      return typeof delta === "number" && Number.isSafeInteger(Number(sum)) ? Number(sum) : sum;
    });
  }

  update(key, update, options) {
    return whenOpen(this, () => native.update(targetOf(this), onDisk(options),
      encodeKey(this, key, options), updateText(update), Boolean(options?.upsert)));
  }

  count(prefix = "", options) {
    return whenOpen(this, () =>
      native.count(sourceOf(this, options), textOrBytes(prefix, "the prefix")));
  }

  find(prefix, filter = noFilter(prefix), options) {
    return this.#documents(new Query(prefix, filter, options, FIND_OPTIONS), options);
  }

  async findPage(prefix, filter, options) {
    const query = new Query(prefix, filter ?? "", options, FIND_OPTIONS);
    if (query.limit < 1) throw invalid("findPage needs a limit of at least 1");
    const entries = await this.#documents(query, options).all();
    return { entries, after: entries.length === query.limit ? query.resumeToken : undefined };
  }

  countWhere(prefix, filter = noFilter(prefix), options) {
    return this.#run(prefix, filter, options, Query.READ_OPTIONS, native.countWhere);
  }

  distinct(prefix, field, filter = "", options) {
    return this.#run(prefix, filter, options, Query.READ_OPTIONS,
      (reader) => native.distinct(reader, text(field, "the field"))).then(JSON.parse);
  }

  group(prefix, grouping, filter = "", options) {
    return this.#run(prefix, filter, options, Query.READ_OPTIONS,
      (reader) => native.group(reader, groupingOf(grouping))).then(JSON.parse);
  }

  async explain(prefix, filter = noFilter(prefix), options) {
    const plan = await this.#run(prefix, filter, options, Query.FIND_OPTIONS, native.explain);
    return { text: plan.text, plan: JSON.parse(plan.json) };
  }

  updateWhere(prefix, filter, update, options) {
    if (options?.inBatches) {
      return this.#run(prefix, filter, options, BATCH_OPTIONS,
        (reader) => runBatchJob(reader, updateText(update), options));
    }
    return this.#change(prefix, filter, options, UPDATE_OPTIONS,
      (reader) => native.updateWhere(reader, updateText(update)));
  }

  deleteWhere(prefix, filter, options) {
    if (options?.inBatches) {
      return this.#run(prefix, filter, options, BATCH_OPTIONS,
        (reader) => runBatchJob(reader, undefined, options));
    }
    return this.#change(prefix, filter, options, DELETE_OPTIONS, native.deleteWhere);
  }

  #requireSyncWrites() {
    requireOpen(this);
    // @ts-expect-error: abstract-level's types omit `noop`.
    if (this.hooks.prewrite.noop) return;
    throw failure("LEVEL_NOT_SUPPORTED", "Synchronous writes cannot run prewrite hooks");
  }

  #emitWrite(operation, options) {
    const keyEncoding = this.keyEncoding(options?.keyEncoding);
    this.emit("write", [{ ...options, ...operation, keyEncoding }]);
  }

  #documents(query, options) {
    const { keyEncoding, valueEncoding = "json", signal, snapshot } = options ?? {};
    const withQuery = { query, keyEncoding, valueEncoding, signal, snapshot };
    return this.iterator(withQuery);
  }

  #change(prefix, filter, options, optionNames, call) {
    return this.#run(prefix, filter, options, optionNames, (reader) => {
      this[kWatch].noteWrite();
      return call(reader);
    });
  }

  // Runs a query that has one result, which `call` gets from the native reader.
  #run(prefix, filter, options, optionNames, call) {
    return whenOpen(this, async () => {
      const query = new Query(prefix, filter, options, optionNames);
      throwIfAborted(options?.signal);
      const reader = native.openQuery(sourceOf(this, options), query);
      let stopWatching;
      try {
        stopWatching = watchSignal(options?.signal, () => native.abort(reader));
        return await call(reader);
      } finally {
        stopWatching?.();
        native.releaseReader(reader, false);
      }
    });
  }
}

module.exports = { Store, encodeKey, methodsOf };
