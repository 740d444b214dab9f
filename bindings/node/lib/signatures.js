// What each call takes. JavaScript and abstract-level would ignore anything else, so it is refused.
// The same wrapper hands a call to the scope of its transaction.
"use strict";

const { AbstractLevel, AbstractSnapshot } = require("abstract-level");
const { invalid, isKey, tagOf } = require("./arguments");
const { kDatabase, scopeOf } = require("./joining");

const ENTRY = ["keyEncoding", "valueEncoding"];
const DURABILITY = ["sync", "durability"];
// fillCache and the water marks are those of classic-level and its streams, and change no result.
const READ = ["snapshot", "fillCache", ...ENTRY];
const WRITE = [...DURABILITY, ...ENTRY];
const PUT = ["ttl", ...WRITE];
// The operations of a write event can be passed on as they are, and so can a feed's `clear`.
const OPERATION = ["type", "key", "value", "sublevel", "encodedKey", "encodedValue"];
const OPERATIONS = { put: [...OPERATION, ...PUT], del: [...OPERATION, ...WRITE] };
const RANGE = ["prefix", "gt", "gte", "lt", "lte", "limit", "reverse", "keys", "values",
  "highWaterMark", "highWaterMarkBytes", ...READ];
const SCAN = [...RANGE, "signal"];
const CLEAR = [...RANGE, "type", ...DURABILITY];
const ORDER = ["sort", "collation", "plan", "signal"];
const QUERY = [...ORDER, "limit", "skip", "snapshot"];
const EXPLAIN = [...QUERY, "fields", "without", "after"];
const FIND = [...EXPLAIN, ...ENTRY];
const CHANGE = [...ORDER, "limit", "skip", "inBatches"];
const JOB = ["inBatches", "job", "progress", "signal"];
const UPSERT = ["upsert", "upsertKey"];
const BEGIN = ["isolation", "readOnly", "timeout", ...DURABILITY];
const CONNECTION = ["replyTimeout", "user", "password", "tlsCaFile", "tlsCertificateFile",
  "tlsKeyFile"];
const OPEN = ["createIfMissing", "errorIfExists", "passive", "readOnly", "compression",
  "memoryBudget", "lockWait", "logArchive", "connect", ...CONNECTION, ...DURABILITY];
const SUBLEVEL = ["separator", "manifest", "passive", ...ENTRY];
const CLASSIC_LEVEL_TUNING = /^(cacheSize|writeBufferSize|block(Size|RestartInterval)|max(OpenFiles|FileSize))$/;
// An option that is meant for the database, even if a hook or listener would get it.
const NEVER_CUSTOM = /expir|ttl|encod|durab|^(ex|px|nx|start|end|upsert|snapshot|signal)$/i;

const FLAG = [(value) => typeof value === "boolean", "true or false"];
const TEXT = [(value) => typeof value === "string", "a string"];
const ENCODING = [(value) => typeof value === "string" || (value.encode ?? value.decode ?? value.format),
  "an encoding or its name"];
// The tests of the options that no later conversion checks.
const TYPES = new Map(/** @type {any} */ ([
  ...["reverse", "keys", "values", "sync", "fillCache", "upsert", "unique", "sparse", "wait",
    "ifNotExists", "readOnly", "createIfMissing", "errorIfExists", "passive", "connect", "defer",
    "inBatches"].map((name) => [name, FLAG]),
  ...ENTRY.map((name) => [name, ENCODING]),
  ["limit", [(value) => value === Infinity || (Number.isInteger(value) && value >= -1),
    "an integer of at least 0"]],
  ...RANGE.slice(1, 5).map((name) => [name, [(value) => !Number.isNaN(value), "a key, not NaN"]]),
  ["signal", [(value) => typeof value.addEventListener === "function", "an AbortSignal"]],
  ["snapshot", [(value) => value instanceof AbstractSnapshot, "a snapshot()"]],
  ["sublevel", [(value) => value instanceof AbstractLevel, "a sublevel()"]],
  ["separator", TEXT], ["durability", TEXT],
  ["progress", [(value) => typeof value === "function", "a function"]],
]));

// By what a call does in a transaction: its number of parameters, and the options in the last one.
// A database call is one that a transaction lacks.
/** @typedef {Record<string, Record<string, [number, string[]?]>>} Signatures */
/** @type {Signatures} */
const LEVEL_CALLS = {
  read: {
    get: [2, READ], getSync: [2, READ], getMany: [2, READ], has: [2, READ], hasMany: [2, READ],
    ttl: [2, READ], getCollection: [2, READ], getPath: [3, READ], count: [2, ["snapshot"]],
    iterator: [1, SCAN], keys: [1, SCAN], values: [1, SCAN], entriesSync: [1, RANGE],
    find: [3, FIND], findPage: [3, FIND], findOne: [3, FIND.filter((name) => name !== "limit")],
    explain: [3, EXPLAIN], countWhere: [3, QUERY], countBy: [4, QUERY], distinct: [4, QUERY],
    group: [4, QUERY], savepoint: [1],
  },
  write: {
    put: [3, PUT], putSync: [3, PUT], add: [3, PUT], insert: [3, PUT], increment: [3, PUT],
    compareAndSet: [4, PUT], batch: [2, ["sublevel", ...PUT]], update: [3, ["upsert", ...PUT]],
    del: [2, WRITE], delSync: [2, WRITE], expire: [3, WRITE], persist: [2, WRITE], clear: [1, CLEAR],
    modify: [3, ["keyEncoding", ...DURABILITY]], deleteWhere: [3, CHANGE],
    updateWhere: [4, [...CHANGE, ...UPSERT]],
    updateOne: [4, [...ORDER, ...UPSERT]], rollbackTo: [1],
  },
  nest: { transaction: [2, [...BEGIN, "retries"]] },
  database: {
    snapshot: [1, ["owner"]],
    changes: [1, ["prefix", "after", "snapshot", "signal", "defer", ...ENTRY]],
    createIndex: [2, ["prefix", "fields", "unique", "sparse", "where", "collation", "wait",
      "ifNotExists"]],
    dropIndex: [1], rebuildIndex: [1], indexes: [0], batchJobs: [0], removeBatchJob: [1], sync: [0],
    flush: [0], compact: [0], verify: [0], statistics: [0], approximateSize: [3, ["keyEncoding"]],
    checkpoint: [1], backup: [1],
  },
  none: {
    sublevel: [2, SUBLEVEL], open: [1, OPEN], close: [0], begin: [1, BEGIN], commit: [0],
    rollback: [0], outside: [0],
  },
};
/** @type {Signatures} */
const BATCH_CALLS = {
  write: { write: [1, ["ttl", ...DURABILITY]] },
  none: { put: [3, ["sublevel", ...PUT]], del: [2, ["sublevel", ...WRITE]], clear: [0], close: [0] },
};
/** @type {Signatures} Those of iterators, feeds and snapshots. */
const READER_CALLS = {
  none: { nextv: [2, []], all: [1, []], seek: [2, ["keyEncoding"]], close: [0] },
};
const SYNCHRONOUS = /Sync$|^(iterator|keys|values|find|snapshot|changes|sublevel|outside|seek)$/;
const ADVICE = {
  count: "countWhere() takes a filter", put: "a time to live is { ttl: milliseconds }",
  del: "batch() deletes several keys", get: "getMany() reads several keys",
  clear: "batch() deletes listed keys, and deleteWhere() takes a filter",
};

const isDataCall = (call) =>
  Object.hasOwn(LEVEL_CALLS.read, call) || Object.hasOwn(LEVEL_CALLS.write, call);

// The refusal of a constructor's option, which stands unless a postopen hook is added to read it.
const kRefusal = Symbol("refusal");
let isForwarded = false;

// Calls `action`, whose first call passes on arguments that have been checked.
function forward(action) {
  isForwarded = true;
  try {
    return action();
  } finally {
    isForwarded = false;
  }
}

// abstract-level passes the other options of these calls on to hooks and listeners.
function isForListener(level, call, name, options) {
  if (level === undefined || NEVER_CUSTOM.test(name)) return false;
  if (call === "sublevel") return !RANGE.includes(name); // see checkConstructor()
  if (call === "open") return !level.hooks.postopen.noop;
  if (call === "clear") { // where it could also be a misspelt bound
    return level.listenerCount("clear") > 0 && !isKey(options[name]) &&
      RANGE.slice(0, 5).some((bound) => bound in options);
  }
  // With a hook, put() and del() become a batch, which takes a sublevel.
  return /^(put|del|batch|write|add)(Sync)?$/.test(call) &&
    (!level.hooks.prewrite.noop || (name !== "sublevel" && level.listenerCount("write") > 0));
}

// Returns the options. Undefined and null stand for an absent option.
function checkOptions(call, options, names, level) {
  if (options === undefined || options === null) return {};
  const refuse = (what) => invalid(`${call}() ${what}; it takes { ${names.join(", ")} }` +
    (ADVICE[call] ? `, and ${ADVICE[call]}` : ""));
  if (options.constructor !== Object && tagOf(options) !== "Object") {
    if (names.includes("gt") && isKey(options)) return options;
    if (typeof options === "function") throw invalid(`${call}() takes no callback; await its result`);
    throw refuse(`has a value of type ${tagOf(options)} in place of its options`);
  }
  for (const name in options) {
    const value = options[name];
    const isAbsent = value === undefined || value === null;
    if (names.includes(name)) {
      const type = isAbsent ? undefined : TYPES.get(name);
      if (type && !type[0](value)) throw invalid(`${name} must be ${type[1]}`);
    } else if ((!isAbsent || call === "clear") &&
      !isForListener(level, call, name, options) &&
      !(names.includes("memoryBudget") && CLASSIC_LEVEL_TUNING.test(name))) {
      throw refuse(`has no option '${name}'`);
    }
  }
  return options;
}

// A postopen hook can be added only after the constructor, so the first call refuses what is left.
function checkConstructor(level, call, options, names) {
  try {
    checkOptions(call, options, names);
  } catch (error) {
    level[kRefusal] = error;
  }
}

function checkCount(call, args, count) {
  for (let i = count; i < args.length; i++) {
    if (args[i] === undefined) continue;
    throw invalid(typeof args[i] === "function" ? `${call}() takes no callback; await its result`
      : `${call}() takes ${count} argument${count === 1 ? "" : "s"}, not ${args.length}`);
  }
}

// As checkCount(), for a function that may be passed to map() or Array.from().
function checkCallbackCount(call, args, count) {
  if (typeof args[1] !== "number" || args[2]?.[args[1]] !== args[0]) checkCount(call, args, count);
}

function checkOperations(operations, level) {
  for (const operation of operations) {
    for (const name in operation) {
      if (name === "type" || name === "key" || name === "value") continue;
      checkOptions("batch", operation, OPERATIONS[operation.type === "del" ? "del" : "put"], level);
      break;
    }
  }
}

/** @type {(level: any, call: string, args: any[], signature: [number, string[]?]) => void} */
function checkArguments(level, call, args, [count, names]) {
  // abstract-level's suite passes a callback to close(), and expects it to be ignored.
  if (call === "close") return checkCount(call, args, level && typeof args[0] === "function" ? 1 : 0);
  if (level?.[kRefusal]) {
    if (level.hooks.postopen.noop) throw level[kRefusal];
    level[kRefusal] = undefined;
  }
  if (args.length > count) checkCount(call, args, count);
  if (call === "batch" && Array.isArray(args[0])) checkOperations(args[0], level);
  const options = args[count - 1];
  if (!names || options === undefined || options === null) return;
  const isJob = options.inBatches && names.includes("inBatches");
  checkOptions(call, options, isJob ? JOB : names, level);
}

// Throws if the scope cannot take the call.
function admit(scope, root, call, kind) {
  if (kind === "database" && root[kDatabase] === root) {
    throw invalid(`${call}() cannot be part of a transaction; write db.outside().${call}()`);
  }
  scope.admit(call, kind === "write");
}

/**
 * Gives the class checked versions of its own and inherited calls.
 * @param {{ prototype: any }} type
 * @param {Signatures} calls
 */
function checkCalls({ prototype }, calls = LEVEL_CALLS) {
  const rows = Object.entries(calls).flatMap(([kind, group]) =>
    Object.entries(group).map(([call, signature]) => ({ kind, call, signature })));
  for (const { kind, call, signature } of rows) {
    const method = prototype[call];
    if (method === undefined) continue;
    const isSynchronous = SYNCHRONOUS.test(call) ||
      (calls === BATCH_CALLS && /put|del|clear/.test(call));
    /** @this {any} */
    function checked(...args) {
      if (isForwarded) {
        isForwarded = false;
        return method.apply(this, args);
      }
      if (call === "batch" && args.length === 0) return method.call(this);
      const level = calls === LEVEL_CALLS ? this : calls === BATCH_CALLS ? this.db : undefined;
      const root = level?.db ?? level;
      const scope = kind === "none" ? undefined : scopeOf(root);
      let result;
      try {
        checkArguments(level, call, args, signature);
        if (scope) admit(scope, root, call, kind);
        result = method.apply(this, args);
      } catch (error) {
        if (isSynchronous) throw error;
        result = Promise.reject(error);
      }
      return scope && !isSynchronous ? scope.track(result, kind !== "read") : result;
    }
    Object.defineProperty(prototype, call, { value: checked, writable: true, configurable: true });
  }
}

module.exports = {
  BATCH_CALLS, CONNECTION, ENTRY, OPEN, READER_CALLS, SUBLEVEL, checkCallbackCount, checkCalls,
  checkConstructor, checkCount, checkOptions, forward, isDataCall,
};
