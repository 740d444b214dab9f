// What each call takes. JavaScript and abstract-level ignore anything else, so it gets a warning.
"use strict";

const { types } = require("node:util");
const { warn } = require("./warnings");

const KEY = ["keyEncoding"];
const ENTRY = [...KEY, "valueEncoding"];
// fillCache and highWaterMarkBytes are classic-level's, and change no result.
const READ = ["snapshot", "fillCache", ...ENTRY];
const DURABILITY = ["sync", "durability"];
const PUT = ["ttl", ...DURABILITY, ...ENTRY];
const OPERATION = ["type", "key", "value", "ttl", "sublevel", ...ENTRY];
const RANGE = ["prefix", "gt", "gte", "lt", "lte", "limit", "reverse"];
const ITERATOR = [...RANGE, "keys", "values", "signal", "highWaterMarkBytes", ...READ];
// A change from a feed has a `type`, and can be passed on as it is.
const CLEAR = [...RANGE, "type", "snapshot", ...DURABILITY, ...ENTRY];
const OPEN = ["createIfMissing", "errorIfExists", "passive", "timeout", "readOnly", "compression",
  "memoryBudget", "lockWait", "logArchive", "connect", "replyTimeout", "user", "password",
  "tlsCaFile", "tlsCertificateFile", "tlsKeyFile", ...DURABILITY, ...ENTRY];
const CLASSIC_LEVEL_TUNING = /^(cacheSize|writeBufferSize|block(Size|RestartInterval)|max(OpenFiles|FileSize))$/;
// Programs pass one options object to several calls, which ignore these without harm.
const SHARED_READING = ["snapshot", "signal", "fillCache", "highWaterMark", "highWaterMarkBytes"];
const SHARED = ["ttl", "upsert", "createIfMissing", "compression", "memoryBudget",
  ...SHARED_READING, ...DURABILITY, ...ENTRY];

// Whether a call that takes `names` may ignore the option in silence.
function isShared(name, value, names) {
  // A list of keys or values would be a mistake.
  if (name === "keys" || name === "values") return typeof value === "boolean";
  // clear({ ttl }) would delete at once, and put(key, value, { upsert: false }) would insert.
  if (names === CLEAR) return SHARED_READING.includes(name);
  return SHARED.includes(name) && !(name === "upsert" && names.includes("ttl"));
}

// The number of parameters, and the options in the last one. Calls without a list of them have
// none, or refuse unknown ones themselves.
/** @type {Record<string, [number, string[]?]>} */
const SIGNATURES = {
  get: [2, READ], getSync: [2, READ], getMany: [2, READ], has: [2, READ], hasMany: [2, READ],
  ttl: [2, READ], getCollection: [2, READ], getPath: [3, READ], count: [2, READ],
  put: [3, PUT], putSync: [3, PUT], add: [3, PUT], insert: [3, PUT], increment: [3, PUT],
  compareAndSet: [4, PUT], batch: [2, PUT], update: [3, ["upsert", ...PUT]],
  del: [2, PUT.slice(1)], delSync: [2, PUT.slice(1)], expire: [3, PUT.slice(1)],
  persist: [2, PUT.slice(1)], clear: [1, CLEAR],
  iterator: [1, ITERATOR], keys: [1, ITERATOR], values: [1, ITERATOR], entriesSync: [1, ITERATOR],
  find: [3], findOne: [3], findPage: [3], countWhere: [3], explain: [3], deleteWhere: [3],
  countBy: [4], distinct: [4], group: [4], updateWhere: [4], updateOne: [4],
  sublevel: [2, ["separator", "passive", ...ENTRY]], snapshot: [1, ["owner"]], open: [1, OPEN], close: [0],
  begin: [1], transaction: [2], commit: [0], rollback: [0], savepoint: [1], rollbackTo: [1],
  changes: [1], createIndex: [2], dropIndex: [1], rebuildIndex: [1], indexes: [0], batchJobs: [0],
  removeBatchJob: [1], sync: [0], flush: [0], compact: [0], verify: [0], statistics: [0],
  approximateSize: [3, KEY], checkpoint: [1], backup: [1],
};
const ADVICE = {
  count: "countWhere() takes a filter", put: "a time to live is { ttl: milliseconds }",
  del: "batch() deletes several keys", get: "getMany() reads several keys",
};
// Set while a checked call passes its options on, as a sublevel does.
let isInsideCall = false;

// abstract-level passes the other options of these calls on to hooks and listeners.
function isForListener(level, call, name) {
  if (call === "sublevel") return !level.hooks.newsub.noop;
  if (call === "open") return level?.hooks.postopen.noop === false;
  if (call === "clear") return level.listenerCount("clear") > 0;
  return /^(put|del|batch|write|add)/.test(call) && !/expir|ttl/i.test(name) &&
    (!level.hooks.prewrite.noop || level.listenerCount("write") > 0);
}

function checkOptions(call, options, names, level) {
  if (options === undefined || options === null) return;
  const advice = () => `it takes { ${names.join(", ")} }${ADVICE[call] ? `, and ${ADVICE[call]}` : ""}`;
  if (typeof options !== "object" || Array.isArray(options) || types.isDate(options)) {
    if (names.includes("prefix") && typeof options === "string") return;
    warn(`${call}() ignores a ${typeof options} in place of its options`,
      typeof options === "function" ? "await its promise instead" : advice());
    return;
  }
  for (const name in options) {
    if (names.includes(name) || options[name] === undefined) continue;
    if (types.isUint8Array(options)) return;
    // Those of open() and sublevel() would be taken for defaults.
    if (!names.includes("passive") && isShared(name, options[name], names)) continue;
    if (CLASSIC_LEVEL_TUNING.test(name) || isForListener(level, call, name)) continue;
    warn(`${call}() ignores the option '${name}'`, advice());
  }
  const { limit } = options;
  if (names.includes("limit") && !Number.isInteger(limit ?? 0) && limit !== Infinity) {
    warn(`${call}() ignores a limit that is no integer`, "convert it with Number.parseInt()");
  }
  const isDurable = (options.sync || options.durability) && !names.includes("fillCache"); // no read
  if (isDurable && level && "rollbackTo" in (level.db ?? level)) {
    warn("a write in a transaction has no durability of its own", "pass it where the transaction begins");
  }
}

function checkCount(call, args, count) {
  if (args.length <= count || Array.from(args).slice(count).every((extra) => extra === undefined)) return;
  warn(`${call}() ignores arguments beyond the ${count} that it takes`, typeof args[count] === "function"
    ? "await its promise instead of passing a callback"
    : "put all options into one object, as in { prefix, limit }");
}

/** @this {import("abstract-level").AbstractLevel<any, any, any>} */
function checkOperation(operation) {
  for (const name in operation) {
    if (name !== "type" && name !== "key" && name !== "value") {
      return checkOptions("batch", operation, OPERATION, this);
    }
  }
}

// Gives the class checked versions of its own and inherited calls.
function checkCalls({ prototype }) {
  for (const [call, [count, names]] of Object.entries(SIGNATURES)) {
    const method = prototype[call];
    if (method === undefined) continue;
    const unchecked = call === "batch" ? 0 : count - (names ? 1 : 0);
    /** @this {any} */
    function checked(...args) {
      if (args.length <= unchecked || isInsideCall) return method.apply(this, args);
      checkCount(call, args, count);
      if (names) checkOptions(call, args[count - 1], names, this);
      if (call === "batch" && Array.isArray(args[0])) args[0].forEach(checkOperation, this);
      isInsideCall = call !== "transaction";
      try {
        return method.apply(this, args);
      } finally {
        isInsideCall = false;
      }
    }
    Object.defineProperty(prototype, call, { value: checked, writable: true, configurable: true });
  }
}

module.exports = { CLEAR, OPEN, OPERATION, PUT, checkCalls, checkCount, checkOptions, isShared };
