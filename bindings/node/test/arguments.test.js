// No argument is ignored or misread in silence.
"use strict";

const assert = require("node:assert/strict");
const { test } = require("node:test");
const { setImmediate: nextTurn } = require("node:timers/promises");
const vm = require("node:vm");
const ashlar = require("../lib");
const { newFolder, withDatabase } = require("./support");

const messages = [];
process.removeAllListeners("warning").on("warning", ({ message }) => messages.push(message));
let places = 0;

// Calls the method from a new place in the program. Resolves to its result and its warnings.
async function outcomeOf(object, name, ...args) {
  const call = vm.runInThisContext(`async (object, name, args) => {
    const result = await object[name](...args);
    return typeof result?.all === "function" ? await result.all() : result;
  }`, { filename: `place${places++}.js` });
  const result = await call(object, name, args).catch((error) => error);
  await nextTurn();
  return { result, warnings: messages.splice(0) };
}

async function assertWarns(pattern, ...call) {
  const { result, warnings } = await outcomeOf(...call);
  assert.ok(!(result instanceof Error), result);
  assert.equal(warnings.length, pattern ? 1 : 0, `${call[1]}: ${warnings}`);
  if (pattern) assert.match(warnings[0], pattern);
  return result;
}

const inDatabase = (name, body) => test(name, withDatabase(body, { valueEncoding: "json" }));
const WHERE = { age: 30 };
const CHANGE = { $inc: { age: 1 } };
// The arguments before the options.
const RIGHT_CALLS = {
  get: ["u:1"], getSync: ["u:1"], getMany: [["u:1"]], has: ["u:1"], hasMany: [["u:1"]],
  getPath: ["u:1", "age"], getCollection: ["none"], ttl: ["u:1"], count: ["u:"],
  put: ["u:1", WHERE], putSync: ["u:1", WHERE], add: ["u:", WHERE], insert: ["u:2", WHERE],
  compareAndSet: ["n", 5, 6], increment: ["n", 2], update: ["u:1", CHANGE], del: ["u:1"],
  delSync: ["u:1"], expire: ["u:1", 100_000], persist: ["u:1"], batch: [[]], clear: [],
  iterator: [], keys: [], values: [], entriesSync: [], sublevel: ["s"],
  find: ["u:", WHERE], findOne: ["u:", WHERE], findPage: ["u:", WHERE], explain: ["u:", WHERE],
  countWhere: ["u:", WHERE], countBy: ["u:", "age", WHERE], distinct: ["u:", "age", WHERE],
  group: ["u:", { by: "age" }, WHERE], updateWhere: ["u:", WHERE, CHANGE],
  updateOne: ["u:", WHERE, CHANGE], deleteWhere: ["u:", WHERE],
  open: [], snapshot: [], begin: [], transaction: [() => {}], changes: [], createIndex: ["i"],
  dropIndex: ["i"], rebuildIndex: ["i"], indexes: [], batchJobs: [], removeBatchJob: ["j"],
  sync: [], flush: [], compact: [], verify: [], statistics: [], approximateSize: ["a", "b"],
  checkpoint: [newFolder()], backup: [newFolder()],
};

inDatabase("extra, misspelt and swapped arguments are refused, warned of, or have an effect",
  async (db) => {
    assert.deepEqual(Object.keys(db.supports.additionalMethods).filter((name) => !RIGHT_CALLS[name]), []);
    async function effectOf(name, args) {
      await db.clear();
      await db.batch().put("u:1", WHERE).put("n", 5).write();
      const { result, warnings } = await outcomeOf(db, name, ...args);
      if (result instanceof Error || warnings.length > 0) return "noticed";
      return [result, await db.iterator().all()];
    }
    for (const [name, right] of Object.entries(RIGHT_CALLS)) {
      for (const more of [[{ limt: 1 }], [1000], [() => {}], [undefined, "extra"]]) {
        assert.equal(await effectOf(name, [...right, ...more]), "noticed", `${name} ${more}`);
      }
      for (let at = 0; at + 1 < right.length; at++) {
        const swapped = right.with(at, right[at + 1]).with(at + 1, right[at]);
        const effect = await effectOf(name, swapped);
        if (effect === "noticed" || name === "approximateSize") continue;
        assert.notDeepEqual(effect, await effectOf(name, right), name);
      }
    }
  });

test("the package's functions check their arguments too", async () => {
  for (const args of [[{ valueEncodng: "json" }], ["json"], [{}, "extra"]]) {
    for (const name of ["open", "connect"]) {
      await (await assertWarns(/ignores/, ashlar, name, newFolder(), ...args)).close();
    }
  }
  await assertWarns(/ignores/, ashlar, "newId", "user:");
  assert.ok((await outcomeOf(ashlar, "words", ["a"])).result instanceof TypeError);
});

inDatabase("ignored options say what is taken, once for each place", async (db) => {
  await assertWarns(/'stars'.*countWhere/, db, "count", "t:", { stars: 1 });
  await assertWarns(/'expireIn'.*ttl/, db.sublevel("s"), "put", "k", "v", { expireIn: 1000 });
  await assertWarns(/'expireIn'/, db, "batch", [{ type: "put", key: "k", value: 1, expireIn: 5 }]);
  await assertWarns(/no integer/, db, "keys", { limit: "1" });
  await assertWarns(/timestamp/, db, "put", "k", 1, { ttl: Date.now() + 1000 });
  await db.transaction((tx) => assertWarns(/durability/, tx, "put", "k", 1, { sync: true }));
  for (let i = 0; i < 3; i++) await db.put("k", 1, { expireIn: i });
  await nextTurn();
  assert.equal(messages.splice(0).length, 1);
  db.on("write", () => {});
  await assertWarns(null, db, "put", "k", 1, { forTheListener: true });
  await assertWarns(/'expireIn'/, db, "put", "k", 1, { expireIn: 5 });
});

inDatabase("one options object serves several calls", async (db) => {
  const options = { valueEncoding: "json", ttl: 60_000, sync: true, fillCache: false };
  for (const level of [db, db.sublevel("s")]) {
    await assertWarns(null, level, "put", "k", 1, options);
    assert.equal(await assertWarns(null, level, "get", "k", options), 1);
    await assertWarns(null, level, "keys", options);
    await assertWarns(null, level, "del", "k", options);
  }
  await db.transaction((tx) => assertWarns(null, tx, "get", "k", options));
  await assertWarns(/'ttl'/, db, "sublevel", "t", { ttl: 5 });
  db.hooks.newsub.add(() => {});
  await assertWarns(null, db, "sublevel", "t", { forTheHook: true });
});

inDatabase("clear takes the options of an iterator", async (db) => {
  await db.batch([..."abcdefg"].map((key) => ({ type: "put", key, value: 1 })));
  await assert.rejects(db.clear({ keys: ["a"] }), { code: "ASHLAR_INVALID_ARGUMENT" });
  await nextTurn();
  messages.length = 0;
  await assertWarns(null, db, "clear", { keys: true, values: false, fillCache: false, limit: 5 });
  assert.deepEqual(await db.keys().all(), ["f", "g"]);
});

inDatabase("a shared option that would mislead a write is not ignored", async (db) => {
  await assertWarns(/'upsert'/, db, "put", "k", 1, { upsert: false });
  assert.equal(await assertWarns(null, db, "get", "k", { upsert: false }), 1);
  await assertWarns(/'ttl'/, db, "clear", { gte: "a", lt: "b", ttl: 5000 });
  for (const options of [{ ttl: 5000 }, { prefix: "k", ttl: 5000 }, { upsert: false }]) {
    await assert.rejects(db.clear(options), { code: "ASHLAR_INVALID_ARGUMENT" });
  }
  assert.equal(await db.get("k"), 1);
  await nextTurn();
  messages.length = 0;
});

inDatabase("a key may end with a wildcard", async (db) => {
  async function check(level) {
    await level.put("acl:ann", 1);
    await level.put("acl:*", 1);
    assert.deepEqual(await assertWarns(null, level, "keys", "acl:*"), ["acl:*"]);
    for (const call of ["del", "del", "clear"]) await assertWarns(null, level, call, "acl:*");
    assert.deepEqual(await level.keys("acl:").all(), ["acl:ann"]);
  }
  await db.transaction(check);
  for (const level of [db, db.sublevel("s")]) {
    await check(level);
    await level.put("user:1", 1);
    await assertWarns(/without wildcards/, level, "del", "user:*");
    await assertWarns(/those keys is 'user:'/, level, "keys", "user:*");
  }
});

test("a typed array that keeps its bytes does not warn", withDatabase(async (db) => {
  const numbers = Float32Array.of(1.5, -2);
  for (const valueEncoding of ["buffer", "view"]) {
    await assertWarns(null, db, "put", "k", numbers, { valueEncoding });
    assert.deepEqual(await db.get("k", { valueEncoding: "buffer" }), Buffer.from(numbers.buffer));
  }
  for (const bytes of [new TextEncoder().encode("é\ufffd"), Buffer.from("é\ufffd")]) {
    await assertWarns(null, db, "put", "k", bytes);
    assert.equal(await db.get("k"), "é\ufffd");
  }
  await assertWarns(/"buffer" for bytes/, db, "put", "k", numbers);
}));

inDatabase("clear refuses what would widen it", async (db) => {
  await db.put("b", 1);
  for (const args of [["a", "b"], [{ gte: "a", end: "b" }], [{ limit: "0" }], ["b", { limit: 0 }],
    [{ gte: "a", Lt: "b" }], [{ key: undefined }]]) {
    await assert.rejects(db.clear(...args), { code: "ASHLAR_INVALID_ARGUMENT" });
  }
  assert.equal(await db.get("b"), 1);
  await nextTurn();
  messages.length = 0;
});

test("a value that changes on its way warns", withDatabase(async (db) => {
  const json = { valueEncoding: "json" };
  await assertWarns(/\[object Object\]/, db, "put", "k", { a: 1 });
  const sublevel = db.sublevel("s");
  await sublevel.open();
  await assertWarns(/\[object Object\]/, sublevel, "put", "k", { a: 1 });
  await assertWarns(/"buffer" for bytes/, db, "put", "k", Buffer.of(255));
  await assertWarns(/in place of its options/, db.batch(), "put", "k", "v", 5000);
  await assertWarns(/\[object Object\]/, db.batch(), "put", "k", { a: 1 }, { valueEncoding: "utf8" });
  await assertWarns(/type Array/, db, "get", ["a", "b"]);
  for (const value of [NaN, new Set([1]), new Map(), Promise.resolve(), Uint8Array.of(1)]) {
    await assertWarns(/JSON cannot hold/, db, "put", "k", { value }, json);
  }
  await db.put("big:1", '{"id": 700000000000000123}');
  await assertWarns(/700000000000000100/, db, "get", "big:1", json);
  await assertWarns(/more digits/, db, "find", "big:");
  await assertWarns(/more digits/, db, "distinct", "big:", "id");
  const harmless = { text: "700000000000000123", us: 1767225600000000, third: 1 / 3, large: 1e20,
    none: null, empty: {}, at: new Date(), long: ` 12345678901234567890 ${"a\n".repeat(3e6)}` };
  await assertWarns(null, db, "put", "k", harmless, json);
  await assertWarns(null, db, "get", "k", json);
  await assertWarns(null, db, "put", "k", 5);
}));

inDatabase("the first conflict with the body's own write warns", async (db) => {
  const charges = [() => db.increment("credit", -5),
    () => db.transaction((tx) => tx.increment("credit", -5))];
  for (const [n, charge] of charges.entries()) {
    await db.put("credit", 100);
    const body = vm.runInThisContext(`(charge) => async (tx) => { // ${n}
      await tx.put("order", await tx.get("credit"));
      await charge();
    }`)(charge);
    const { result, warnings } = await outcomeOf(db, "transaction", body, { retries: 0 });
    assert.equal(result.code, "ASHLAR_CONFLICT");
    assert.match(warnings.join(), /its own body/);
  }
  await Promise.all(Array.from({ length: 20 }, (_, n) => (n % 2 ? db.increment("n")
    : db.transaction(async (tx) => tx.put("n", (await tx.get("n") ?? 0) + 1)))));
  await nextTurn();
  assert.deepEqual([await db.get("n"), messages], [20, []]);
});

inDatabase("a loop that feeds itself warns", async (db) => {
  await db.put("o:1", 1);
  await db.transaction(async (tx) => {
    for await (const [key, value] of tx.iterator("o:")) {
      if (key.length < 20) await tx.put(`o:v2:${key.slice(2)}`, value);
    }
  });
  await nextTurn();
  assert.match(messages.splice(0).join(), /never end/);
});

inDatabase("compareAndSet compares documents, and a pair has two forms", async (db) => {
  await db.put("k", '{"b": 1, "a": 2}', { valueEncoding: "utf8" });
  assert.equal(await db.compareAndSet("k", undefined, 1), false);
  assert.equal(await db.compareAndSet("k", { a: 2, b: 1 }, { a: 3 }), true);
  const found = await db.findOne("k");
  assert.deepEqual([found, [...found]], [{ key: "k", value: { a: 3 } }, ["k", { a: 3 }]]);
  await assert.rejects(db.compareAndSet("k", { a: 3 }), { code: "ASHLAR_INVALID_ARGUMENT" });
  assert.equal(await db.compareAndSet("k", { a: 3 }, undefined), true);
  assert.equal(await db.findOne("k"), undefined);
});

inDatabase("calls that were not awaited are committed whole, also in a new sublevel", async (db) => {
  await db.transaction(async (tx) => {
    await tx.put("a", 1);
    ["b", "c"].forEach(async (key) => {
      const sublevel = tx.sublevel("s");
      await sublevel.put(key, await sublevel.get(key) ?? "1");
    });
  });
  assert.deepEqual(await db.keys().all(), ["!s!b", "!s!c", "a"]);
});

inDatabase("a filter with inherited conditions is refused", async (db) => {
  const partly = Object.assign(Object.create({ age: 21 }), { name: "a" });
  const deep = Object.create(Object.create({ get age() { return 21; } }));
  for (const filter of [partly, deep]) await assert.rejects(db.deleteWhere("", filter), /own prop/);
});
