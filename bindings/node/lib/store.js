// What databases and transactions offer beyond abstract-level: synchronous writes and scans, TTL,
// counters, updates and queries.
"use strict";

const { isDeepStrictEqual } = require("node:util");
const native = require("./native");
const { choice, durationOf, failure, instantOf, invalid, onDisk, text, textOrBytes, ttlOf } =
  require("./arguments");
const { throwIfAborted, watchSignal } = require("./cursor");
const { decodeStored } = require("./encodings");
const { SyncIterator } = require("./iterators");
const { parseJson, toJson } = require("./json");
const { Level, requireOpen, sourceOf, transactionOf, whenOpen } = require("./level");
const { rangeOf } = require("./prefixes");
const { Query, USES, groupingOf, updateText } = require("./query");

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

function encodeValue(level, value, options) {
  level._assertValidValue(value);
  return level.valueEncoding(options?.valueEncoding).encode(value);
}

/** @type {PropertyDescriptor & ThisType<{ key: unknown, value: unknown }>} */
const PAIR_ITERATOR = { value() { return [this.key, this.value].values(); } };
// The result of findOne() and updateOne(). It can also be destructured as [key, value].
const pairOf = (key, value) =>
  Object.defineProperty({ key, value }, Symbol.iterator, PAIR_ITERATOR);

function decodeDocument(stored) {
  try {
    return parseJson(stored);
  } catch (cause) {
    throw failure("LEVEL_DECODE_ERROR", "Could not decode the document", { cause });
  }
}

const isContainer = (value) => typeof value === "object" && value !== null;
const holds = (value, part) =>
  value === part || (isContainer(value) && Object.values(value).some((each) => holds(each, part)));

// The document that the function of modify() has made. An arrow function such as `doc => doc.n++`
// also has a result, which is no document.
function outcomeOf(document, result, before) {
  if (!isContainer(document)) return result === undefined ? document : result;
  if (!isContainer(result) || holds(document, result)) return document;
  if (toJson(document) === before && Array.isArray(result) === Array.isArray(document)) return result;
  throw invalid("the function of modify() must either change its argument or return a new document");
}

class Store extends Level {
  putSync(key, value, options) {
    this.#requireSyncWrites();
    const encodedValue = encodeValue(this, value, options);
    const encodedKey = encodeKey(this, key, options);
    native.writeSync(sourceOf(this), onDisk(options), encodedKey, encodedValue, ttlOf(options?.ttl));
    if (this.listenerCount("write") === 0) return;
    const valueEncoding = this.valueEncoding(options?.valueEncoding);
    this.#emitWrite({ type: "put", key, encodedKey, value, valueEncoding, encodedValue }, options);
  }

  delSync(key, options) {
    this.#requireSyncWrites();
    const encodedKey = encodeKey(this, key, options);
    native.writeSync(sourceOf(this), onDisk(options), encodedKey);
    if (this.listenerCount("write") > 0) this.#emitWrite({ type: "del", key, encodedKey }, options);
  }

  async add(prefix, value, options) {
    const key = text(prefix, "the prefix") + native.newId();
    if (!["utf8", "buffer", "view"].includes(this.keyEncoding(options?.keyEncoding).commonName)) {
      throw invalid("add needs the keyEncoding utf8, buffer or view");
    }
    await this.put(key, value, options);
    return key;
  }

  async insert(key, value, options) {
    try {
      return await this.#write(native.compareAndSet, key, options, () =>
        [undefined, encodeValue(this, value, options), ttlOf(options?.ttl)]);
    } catch (error) {
      if (error.code === "ASHLAR_WRONG_TYPE") return false;
      throw error;
    }
  }

  async compareAndSet(key, ...args) {
    if (this.status !== "opening") requireOpen(this);
    if (args.length < 2) throw invalid("compareAndSet takes a key, the expected and the new value");
    const [expected, desired, options] = args;
    const encode = (value) => (value === undefined ? value : encodeValue(this, value, options));
    const [wanted, replacement] = [encode(expected), encode(desired)];
    const encoding = this.valueEncoding(options?.valueEncoding);
    for (let stored = wanted; ;) {
      const operands = () => [stored, replacement, ttlOf(options?.ttl)];
      if (await this.#write(native.compareAndSet, key, options, operands)) return true;
      if (encoding.commonName !== "json" || wanted === undefined) return false;
      // Equal values can differ as text, in white space or in the order of members.
      stored = await this.get(key, { keyEncoding: options?.keyEncoding, valueEncoding: "buffer" });
      if (!stored || !isDeepStrictEqual(parseJson(String(stored)), parseJson(wanted))) return false;
    }
  }

  getPath(key, path, options) {
    return whenOpen(this, async () => {
      const json = await native.getPath(sourceOf(this, options), encodeKey(this, key, options),
        text(path, "the path"));
      return json === undefined ? json : parseJson(json);
    });
  }

  entriesSync(options) {
    requireOpen(this);
    const range = { ...rangeOf(this, options), transaction: transactionOf(this, options) };
    return new SyncIterator(this, sourceOf(this, range), range);
  }

  getCollection(key, options) {
    return whenOpen(this, async () => {
      const asText = choice(options?.valueEncoding ?? "utf8", "valueEncoding",
        { utf8: true, buffer: false });
      const found = await native.getCollection(sourceOf(this, options),
        encodeKey(this, key, options), asText);
      return found && COLLECTIONS[found.type](found.elements);
    });
  }

  ttl(key, options) {
    return whenOpen(this, () => native.ttl(sourceOf(this, options), encodeKey(this, key, options)));
  }

  expire(key, when, options) {
    return this.#write(native.expire, key, options, () => {
      const instant = instantOf(when);
      const time = instant ?? durationOf(when);
      if (Number.isFinite(time)) return [time, instant === undefined];
      throw invalid("the expiry must be a Date, a Temporal instant or a duration from now");
    });
  }

  persist(key, options) {
    return this.#write(native.persist, key, options, () => []);
  }

  async increment(key, delta = 1, options) {
    const sum = await this.#write(native.increment, key, options, () => {
      if (typeof delta !== "bigint" && !Number.isSafeInteger(delta)) {
        throw invalid("the delta must be a safe integer or a BigInt");
      }
      return [BigInt(delta), ttlOf(options?.ttl)];
    });
    return typeof delta === "number" && Number.isSafeInteger(Number(sum)) ? Number(sum) : sum;
  }

  update(key, update, options) {
    return this.#write(native.update, key, options, () =>
      [updateText(update), Boolean(options?.upsert), ttlOf(options?.ttl)]);
  }

  // In a transaction, whose other calls may run while `change` does.
  async modify(key, change, options) {
    if (typeof change !== "function") throw invalid("modify() takes a function; update() takes a patch");
    for (;;) {
      const stored = await this.get(key, { keyEncoding: options?.keyEncoding, valueEncoding: "utf8" });
      if (stored === undefined) return undefined;
      const document = decodeDocument(stored);
      const before = toJson(document);
      const changed = outcomeOf(document, await change(document), before);
      const after = toJson(changed);
      if (after === before ||
        await this.#write(native.rewrite, key, options, () => [stored, before, after])) return changed;
    }
  }

  count(prefix = "", options) {
    return whenOpen(this, () =>
      native.count(sourceOf(this, options), textOrBytes(prefix, "the prefix")));
  }

  find(prefix, filter = "", options) {
    return this.#documents(new Query(prefix, filter, options), options);
  }

  async findOne(prefix, filter = "", options) {
    const query = new Query(prefix, filter, options, 1);
    if (options?.signal) { // which needs a reader to abort
      const [entry] = await this.#documents(query, options).all();
      return entry && pairOf(entry[0], entry[1]);
    }
    const keys = this.keyEncoding(options?.keyEncoding);
    const values = this.valueEncoding(options?.valueEncoding ?? "json");
    const found = await whenOpen(this, () => query.passTo(native.findOne, sourceOf(this, options)));
    try {
      return found && pairOf(decodeStored(keys, found[0]), decodeStored(values, found[1]));
    } catch (cause) {
      throw failure("LEVEL_DECODE_ERROR", "Could not decode the document", { cause });
    }
  }

  async findPage(prefix, filter, options) {
    const query = new Query(prefix, filter ?? "", options);
    if (query.limit < 1) throw invalid("findPage needs a limit of at least 1");
    const entries = await this.#documents(query, options).all();
    return { entries, after: entries.length === query.limit ? query.resumeToken : undefined };
  }

  countWhere(prefix, filter = "", options) {
    return this.#run(prefix, filter, options, native.countWhere);
  }

  async countBy(prefix, field, filter = "", options) {
    return new Map(parseJson(await this.#run(prefix, filter, options,
      (reader) => native.countBy(reader, text(field, "the field")))));
  }

  distinct(prefix, field, filter = "", options) {
    return this.#run(prefix, filter, options,
      (reader) => native.distinct(reader, text(field, "the field"))).then(parseJson);
  }

  group(prefix, grouping, filter = "", options) {
    return this.#run(prefix, filter, options,
      (reader) => native.group(reader, groupingOf(grouping))).then(parseJson);
  }

  async explain(prefix, filter = "", options) {
    const plan = await this.#run(prefix, filter, options, native.explain);
    return { text: plan.text, plan: JSON.parse(plan.json) };
  }

  updateWhere(prefix, filter, update, options) {
    return this.#change(prefix, filter, options, (reader) => (options?.inBatches
      ? runBatchJob(reader, updateText(update), options)
      : native.updateWhere(reader, updateText(update))));
  }

  async updateOne(prefix, filter, update, options) {
    const changed = await this.#change(prefix, filter, options,
      (reader) => native.updateOne(reader, updateText(update)));
    return changed &&
      pairOf(decodeStored(this.keyEncoding(), changed[0]), parseJson(String(changed[1])));
  }

  deleteWhere(prefix, filter, options) {
    return this.#change(prefix, filter, options, (reader) =>
      (options?.inBatches ? runBatchJob(reader, undefined, options) : native.deleteWhere(reader)));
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

  // Calls a native write to one key, with the further arguments that `operands` returns.
  #write(call, key, options, operands) {
    return whenOpen(this, () => {
      const encodedKey = encodeKey(this, key, options);
      return call(sourceOf(this), onDisk(options), encodedKey, ...operands());
    });
  }

  #documents(query, options) {
    const { keyEncoding, valueEncoding = "json", signal, snapshot } = options ?? {};
    const withQuery = { query, keyEncoding, valueEncoding, signal, snapshot };
    return super.iterator(withQuery);
  }

  #change(prefix, filter, options, call) {
    if (typeof filter === "string" ? filter.trim() === "" : (filter ?? null) === null) {
      throw invalid("the filter is missing; {} matches all documents");
    }
    return this.#run(prefix, filter, options, call, options?.inBatches ? USES.result : USES.change);
  }

  // Runs a query that has one result, which `call` gets from the native reader.
  #run(prefix, filter, options, call, use = USES.result) {
    return whenOpen(this, async () => {
      const query = new Query(prefix, filter, options);
      throwIfAborted(options?.signal);
      const reader = query.passTo(native.openQuery, sourceOf(this, options), use);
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
