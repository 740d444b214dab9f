"use strict";

const assert = require("node:assert/strict");
const { test } = require("node:test");
const { AshlarLevel } = require("../lib");
const { SMALL, newFolder, withDatabase } = require("./support");

const INVALID = { code: "ASHLAR_INVALID_ARGUMENT" };
const USERS = {
  "user:1": { name: "Alice", age: 30, city: "Paris" },
  "user:2": { name: "Bob", age: 17, city: "Rome" },
  "user:3": { name: "Zoë", age: 45, city: "Paris" },
};

const keysOf = async (found) => (await found.all()).map(([key]) => key);

function withUsers(name, body) {
  test(name, withDatabase(async (db) => {
    await db.batch(Object.entries(USERS).map(([key, value]) => ({ type: "put", key, value })));
    await db.put("other", { age: 99 });
    await body(db);
  }, { valueEncoding: "json" }));
}

withUsers("find takes text and objects", async (db) => {
  for (const filter of ["age > 18", { age: { $gt: 18 } }, { age: { $gt: 18n } },
    { name: /^[az]/gi }, { name: { $regex: /^[az]/i } }, { name: { $not: /^B/ } }]) {
    assert.deepEqual(await keysOf(db.find("user:", filter)), ["user:1", "user:3"]);
  }
  assert.deepEqual(await db.find("user:").all(), Object.entries(USERS));
});

withUsers("find sorts, skips, limits and projects", async (db) => {
  for (const sort of ["-age", { age: -1 }, ["missing", { age: "desc" }]]) {
    const found = db.find("user:", {}, { sort, skip: 1, limit: 1, fields: ["name"] });
    assert.deepEqual(await found.all(), [["user:1", { name: "Alice" }]]);
  }
  const options = { without: ["city", "name"], valueEncoding: "utf8" };
  assert.deepEqual(await db.find("user:2", "", options).all(), [["user:2", '{"age":17}']]);
});

withUsers("pages continue where the last one ended", async (db) => {
  for (const limit of [1, 2, 3]) {
    const keys = [];
    let page = {};
    do {
      page = await db.findPage("user:", "", { sort: "age", limit, after: page.after });
      keys.push(...page.entries.map(([key]) => key));
    } while (page.after);
    assert.deepEqual(keys, ["user:2", "user:1", "user:3"]);
  }
});

withUsers("counts, distinct values and groups", async (db) => {
  const snapshot = db.snapshot();
  await db.put("user:4", { city: "Paris", age: 15 });
  assert.equal(await db.countWhere("user:", { city: "Paris" }), 3);
  assert.equal(await db.countWhere("user:", { city: "Paris" }, { snapshot }), 2);
  assert.deepEqual(await db.distinct("user:", "city"), ["Paris", "Rome"]);
  assert.deepEqual(await db.distinct("nothing", "city"), []);
  const values = { n: { $count: {} }, sum: { $sum: "age" }, mean: { $avg: "age" },
    least: { $min: "age" }, most: { $max: "age" } };
  assert.deepEqual(await db.group("user:", { by: "city", values }, "age != 17"),
    [{ city: "Paris", n: 3, sum: 90, mean: 30, least: 15, most: 45 }]);
});

withUsers("updateWhere and deleteWhere change the matches", async (db) => {
  assert.equal(await db.updateWhere("user:", { city: "Paris" }, { $inc: { age: 1 } }), 2);
  assert.equal(await db.deleteWhere("user:", "age < 18"), 1);
  assert.deepEqual(await db.distinct("user:", "age"), [31, 46]);
});

withUsers("update changes or inserts one document", async (db) => {
  assert.equal(await db.update("user:2", { $inc: { age: 1 } }), true);
  assert.equal(await db.update("user:2", { city: null }), true);
  assert.deepEqual(await db.get("user:2"), { name: "Bob", age: 18 });
  assert.equal(await db.update("user:8", { age: 1 }), false);
  await db.update("user:8", { $inc: { age: 1 } }, { upsert: true });
  await db.updateWhere("user:", { name: "Eve" }, { age: 2 }, { upsert: true, upsertKey: "user:9" });
  assert.deepEqual(await db.getMany(["user:8", "user:9"]), [{ age: 1 }, { name: "Eve", age: 2 }]);
});

withUsers("a collation orders strings by language", async (db) => {
  await db.put("user:4", { name: "Émile" });
  assert.deepEqual(await keysOf(db.find("user:", "", { sort: "name", collation: "en" })),
    ["user:1", "user:2", "user:4", "user:3"]);
});

withUsers("a filter that would lose a condition is refused", async (db) => {
  const circular = {};
  circular.self = circular;
  for (const filter of [undefined, null, 1, [], new Map(), { name: undefined }, { age: NaN },
    { name: () => {} }, { at: new Date(NaN) }, { name: { $in: new Set() } }, circular,
    "age > and"]) {
    await assert.rejects(db.deleteWhere("user:", filter), INVALID);
  }
  await assert.rejects(db.deleteWhere("user:", "", { limt: 1 }), INVALID);
  await assert.rejects(db.find("user:", "age > and").all(), /column 7/);
  assert.equal(await db.count("user:"), 3);
});

withUsers("indexes are listed, used and dropped", async (db) => {
  await db.createIndex("by_city",
    { prefix: "user:", fields: ["city", "-age"], where: { age: { $gt: 0 } } });
  await db.rebuildIndex("by_city");
  const [{ name, state, fields }] = await db.indexes();
  assert.deepEqual([name, state, fields.map(({ descending }) => descending)],
    ["by_city", "ready", [false, true]]);
  const query = ["user:", "city = 'Paris' and age > 1", { plan: "index by_city" }];
  assert.match((await db.explain(...query)).text, /by_city/);
  assert.deepEqual(await keysOf(db.find(...query)), ["user:3", "user:1"]);
  await db.clear({ gte: "user:3" });
  assert.deepEqual(await keysOf(db.find(...query)), ["user:1"]);
  await db.dropIndex("by_city");
  await assert.rejects(db.dropIndex("by_city"), { code: "ASHLAR_NOT_FOUND" });
});

withUsers("a unique index refuses only the duplicate among concurrent writes", async (db) => {
  await db.createIndex("by_name", { prefix: "user:", fields: "name", unique: true });
  const puts = ["Dan", "Eve", "Eve", "Fay"].map((name, i) => db.put(`user:1${i}`, { name }));
  assert.deepEqual((await Promise.allSettled(puts)).map(({ reason }) => reason?.code),
    [undefined, undefined, "ASHLAR_DUPLICATE", undefined]);
});

withUsers("queries in a transaction see its writes", async (db) => {
  await db.transaction(async (tx) => {
    await tx.put("user:4", { age: 50 });
    assert.deepEqual(await keysOf(tx.find("user:", "age > 40")), ["user:3", "user:4"]);
    assert.equal(await tx.deleteWhere("user:", "age > 40"), 2);
    assert.equal(await db.outside().count("user:"), 3);
  });
  assert.equal(await db.count("user:"), 2);
});

withUsers("a signal ends a query", async (db) => {
  await Promise.all(Array.from({ length: 20000 }, (_, n) => db.put(`many:${n}`, { n })));
  const controller = new AbortController();
  const options = { signal: controller.signal };
  // The second write waits behind the first, so it has not started when the signal fires.
  const first = db.put("a", 1);
  const queries = [db.deleteWhere("many:", "n >= 0", options),
    db.find("many:", "n < 0", options).all()];
  controller.abort();
  queries.push(db.countWhere("many:", "", options));
  await Promise.all(queries.map((query) => assert.rejects(query, { name: "AbortError" })));
  await first;
  assert.equal(await db.count("many:"), 20000);
});

test("calls wait for the database to open", async () => {
  const db = new AshlarLevel(newFolder(), SMALL);
  const results = [db.find("").all(), db.countWhere(""), db.indexes(), db.transaction(() => 1)];
  assert.deepEqual(await Promise.all(results), [[], 0, [], 1]);
  await db.close();
});

withUsers("a filter in place of the prefix is refused", async (db) => {
  const filters = ["age > 18", "age=30", 'city in ("Rome")', "not a.b exists", '{"age": 30}'];
  for (const prefix of filters) {
    await assert.rejects(db.find(prefix).all(), /is taken as a key prefix/);
    await db.find(prefix, {}).all();
  }
  for (const prefix of ["user:", "year=2024/", "{user1}:", "Alice in Paris"]) await db.find(prefix).all();
});

withUsers("ifNotExists keeps only the same index", async (db) => {
  const options = { prefix: Buffer.from("user:"), fields: ["name", "-age"], ifNotExists: true };
  for (const wait of [false, true, true]) {
    await db.createIndex("i", { ...options, where: { city: "Paris" }, wait });
    if (wait) assert.equal((await db.indexes())[0].state, "ready");
  }
  await assert.rejects(db.createIndex("i", options), /already/);
  for (let i = 0; i < 2; i++) {
    await assert.rejects(db.createIndex("by_city", { ...options, fields: "city", unique: true }),
      { code: "ASHLAR_DUPLICATE" });
  }
});

withUsers("a change in batches can be stopped and resumed", async (db) => {
  const count = 3000;
  const written = db.batch(
    Array.from({ length: count }, (_, i) => ({ type: "put", key: `d${i}`, value: { n: 0 } })));
  const add = (options) =>
    db.updateWhere("d", {}, { $inc: { n: 1 } }, { inBatches: true, ...options });
  const stop = new AbortController();
  await assert.rejects(add({ signal: stop.signal, progress: () => stop.abort() }),
    { code: "LEVEL_ABORTED", message: /has updated \d+ documents/ });
  await written;
  const [job] = await db.batchJobs();
  assert.ok(job.changed > 0 && job.changed < count && !job.finished);
  const seen = [];
  assert.equal(await add({ progress: (changed) => seen.push(changed) }), count);
  assert.deepEqual([seen[0], seen.at(-1), await db.batchJobs()], [job.changed, count, []]);

  assert.deepEqual([await add({ job: "a" }), await add({ job: "a" })], [count, count]);
  await db.removeBatchJob("a");
  for (const options of [{ limit: 1 }, { job: "" }, { job: "a b" }, { inBatches: false, job: "a" }]) {
    await assert.rejects(add(options), INVALID);
  }
  await assert.rejects(
    db.transaction((transaction) => transaction.deleteWhere("d", {}, { inBatches: true })), INVALID);
  assert.equal(await db.deleteWhere("d", "n = 2", { inBatches: true }), count);
  assert.equal(await db.count("d"), 0);
});

withUsers("modify keeps the TTL and the text of what it does not change", async (db) => {
  const text = (n) => `{"price":0.10000000000000000001,"ratio":1.0,"n":${n}}`;
  await db.put("k", text(1), { valueEncoding: "utf8", ttl: 3_600_000 });
  assert.equal((await db.modify("k", (document) => document.n++)).n, 2);
  await db.modify("k", async (document) => ({ ...document, n: 7 }));
  assert.equal(await db.get("k", { valueEncoding: "utf8" }), text(7));
  assert.ok(await db.ttl("k") < Infinity);
  assert.equal(await db.modify("none", assert.fail), undefined);
  await db.put("n", 1);
  assert.equal(await db.modify("n", (n) => n + 1), 2);
});

withUsers("modify tells a new document from an arrow function's other results", async (db) => {
  await db.put("k", { list: [{ a: 1 }], n: 1 });
  for (const change of [(doc) => doc.list, (doc) => (doc.n ||= 5), (doc) => doc.list[0]]) {
    assert.deepEqual(await db.modify("k", change), { list: [{ a: 1 }], n: 1 });
  }
  for (const change of [(doc) => doc.list.pop(), (doc) => doc.list.map(String), { n: 2 }]) {
    await assert.rejects(db.modify("k", change), INVALID);
  }
  assert.deepEqual(await db.get("k"), { list: [{ a: 1 }], n: 1 });
});

withUsers("modify loses no concurrent change, also inside one transaction", async (db) => {
  const ageMany = (store) => Promise.all(Array.from({ length: 20 },
    () => store.modify("user:1", (user) => user.age++)));
  await ageMany(db);
  await db.transaction(ageMany);
  await db.transaction(() => ageMany(db));
  await assert.rejects(db.transaction(async () => {
    await ageMany(db);
    throw new Error("undone");
  }), /undone/);
  assert.equal((await db.get("user:1")).age, 90);
});
