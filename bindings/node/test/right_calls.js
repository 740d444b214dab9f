// A right call of each method.
"use strict";

const { newFolder } = require("./support");

const WHERE = { age: 30 };
const CHANGE = { $inc: { age: 1 } };
// The arguments before the options.
const RIGHT_CALLS = {
  get: ["u:1"], getSync: ["u:1"], getMany: [["u:1"]], has: ["u:1"], hasMany: [["u:1"]],
  getPath: ["u:1", "age"], getCollection: ["none"], ttl: ["u:1"], count: ["u:"],
  put: ["u:1", WHERE], putSync: ["u:1", WHERE], add: ["u:", WHERE], insert: ["u:2", WHERE],
  compareAndSet: ["n", 5, 6], increment: ["n", 2], update: ["u:1", CHANGE], del: ["u:1"],
  modify: ["u:1", (user) => user.age++],
  delSync: ["u:1"], expire: ["u:1", 100_000], persist: ["u:1"], batch: [[{ type: "put", key: "b", value: 1 }]],
  clear: [], outside: [], iterator: [], keys: [], values: [], entriesSync: [], sublevel: ["s"],
  find: ["u:", WHERE], findOne: ["u:", WHERE], findPage: ["u:", WHERE], explain: ["u:", WHERE],
  countWhere: ["u:", WHERE], countBy: ["u:", "age", WHERE], distinct: ["u:", "age", WHERE],
  group: ["u:", { by: "age" }, WHERE], updateWhere: ["u:", WHERE, CHANGE],
  updateOne: ["u:", WHERE, CHANGE], deleteWhere: ["u:", WHERE],
  open: [], snapshot: [], begin: [], transaction: [() => {}], changes: [], createIndex: ["i"],
  dropIndex: ["i"], rebuildIndex: ["i"], indexes: [], batchJobs: [], removeBatchJob: ["j"],
  sync: [], flush: [], compact: [], verify: [], statistics: [], approximateSize: ["a", "b"],
  checkpoint: [newFolder()], backup: [newFolder()],
};

module.exports = { RIGHT_CALLS, WHERE };
