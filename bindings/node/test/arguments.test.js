// No argument is ignored or misread in silence.
"use strict";

const assert = require("node:assert/strict");
const fs = require("node:fs");
const { test } = require("node:test");
const { inspect } = require("node:util");
const ashlar = require("../lib");
const { RIGHT_CALLS, WHERE } = require("./right_calls");
const { SMALL, newFolder, seededRandom, withDatabase } = require("./support");

// Resolves to the method's result or error.
async function outcomeOf(object, name, ...args) {
  try {
    const result = await object[name](...args);
    if (name === "sublevel") await result.open(); // which refuses the options that no hook takes
    return await (typeof result?.all === "function" ? result.all() : result);
  } catch (error) {
    return error;
  }
}

const inDatabase = (name, body) => test(name, withDatabase(body, { valueEncoding: "json" }));
const INVALID = { code: "ASHLAR_INVALID_ARGUMENT" };

async function assertRefused(pattern, ...call) {
  const result = await outcomeOf(...call);
  assert.ok(result instanceof Error, `${call[1]}(${inspect(call.slice(2))}) was not refused`);
  assert.match(result.message, pattern);
  assert.doesNotMatch(result.message, /is not (a function|iterable)|Cannot read|Node-API/,
    `${call[1]}(${inspect(call.slice(2))}): ${result.message}`);
}

// Values of a wrong type, by the type that is wanted.
const NOTHING_TAKES = [Symbol("s"), () => {}, new Map([["a", 1]]), Promise.resolve(), /a/];
const WRONG = {
  flag: ["false", 0, 1, [], {}], number: ["5", true, NaN, -2, [5], {}, new Date()],
  text: [5, true, {}, [{}], new Date()], key: [{}, ["a"], new Date(), Float32Array.of(1)],
  object: ["a", 5, true, [], new Date()], filter: [5, true, [], new Date()], name: [5, true, [5]],
};
const OPTION_TYPES = {
  flag: "reverse keys values sync fillCache upsert unique sparse wait ifNotExists readOnly defer inBatches",
  number: "ttl limit skip retries timeout", key: "gt gte lt lte", filter: "where",
  text: "prefix durability isolation plan collation after without upsertKey separator",
  object: "snapshot signal sublevel", name: "sort fields keyEncoding valueEncoding",
};
const FOREIGN = ["start", "end", "expiresIn", "EX", "orderBy", "offset", "projection", "force"];
// Options that a call needs, and the types of its other parameters.
const NEEDED = { findPage: { limit: 1 }, createIndex: { fields: "age" } };
const PARAMETERS = {
  key: "get getSync has getCollection ttl put putSync insert compareAndSet del delSync persist",
  "key text": "getPath", "key number": "increment", "key filter": "update", "key key": "approximateSize",
  "text filter": "find findOne findPage explain countWhere deleteWhere",
  "text text filter": "countBy distinct", "text object filter": "group",
  "text filter filter": "updateWhere updateOne",
  text: "count add sublevel createIndex dropIndex rebuildIndex removeBatchJob checkpoint backup",
};
const parametersOf = (name) =>
  Object.entries(PARAMETERS).find(([, names]) => names.split(" ").includes(name))?.[0].split(" ") ?? [];

test("each call refuses each extra, misspelt or mistyped argument", (t) => withDatabase(async (db) => {
  const { random, pick } = seededRandom(t);
  const wrong = (type) => pick([...WRONG[type], ...NOTHING_TAKES]);
  const options = Object.entries(OPTION_TYPES).flatMap(([type, names]) =>
    names.split(" ").map((name) => [name, type]));
  function misspelt(name) {
    const at = random(name.length);
    const typo = name.slice(0, at) + pick(["q", name[at].repeat(2), "_"]) + name.slice(at + 1);
    return pick([typo, name.toUpperCase()]);
  }
  async function check(level, calls) {
    for (const [name, right] of Object.entries(calls).filter(([each]) => each in level)) {
      const refuses = (...args) => assertRefused(/./, level, name, ...args);
      const refusesOption = (option, value) => refuses(...right, { ...NEEDED[name], [option]: value });
      for (const extra of [1000, true, [], ...NOTHING_TAKES]) await refuses(...right, extra);
      await refuses(...right, NEEDED[name] ?? {}, pick(["extra", {}, 0, null]));
      for (const option of FOREIGN) await refusesOption(option, pick([1, "a", true]));
      for (const [option, type] of options) {
        await refusesOption(misspelt(option), pick([1, "a", true]));
        await refusesOption(option, wrong(type));
      }
      for (const [at, type] of (calls === RIGHT_CALLS ? parametersOf(name) : []).entries()) {
        await refuses(...right.with(at, wrong(type)), NEEDED[name]);
      }
    }
  }
  assert.deepEqual(Object.keys(db.supports.additionalMethods).filter((name) => !RIGHT_CALLS[name]), []);
  await db.batch().put("u:1", WHERE).put("n", 5).write();
  const sublevel = db.sublevel("s", { valueEncoding: "json" });
  await sublevel.put("u:1", WHERE);
  const before = await db.iterator().all();
  await check(db, RIGHT_CALLS);
  await check(sublevel, RIGHT_CALLS);
  await db.transaction(async (tx) => {
    await check(tx, { ...RIGHT_CALLS, savepoint: ["s"], rollbackTo: ["s"], commit: [], rollback: [] });
    await check(db, { put: RIGHT_CALLS.put, transaction: RIGHT_CALLS.transaction });
  });
  for (const level of [db, sublevel]) await check(level.batch(), { put: ["k", 1], del: ["k"], clear: [] });
  await check(db.iterator(), { next: [], nextv: [1], all: [], seek: ["a"], close: [] });
  await check(db.snapshot(), { close: [] });
  assert.deepEqual(await db.iterator().all(), before);
}, { valueEncoding: "json" })());

inDatabase("swapped arguments are refused, or have an effect", async (db) => {
  async function effectOf(name, args) {
    await db.clear();
    await db.batch().put("u:1", WHERE).put("n", 5).write();
    const result = await outcomeOf(db, name, ...args);
    return result instanceof Error ? "noticed" : [result, await db.iterator().all()];
  }
  for (const [name, right] of Object.entries(RIGHT_CALLS)) {
    for (let at = 0; at + 1 < right.length; at++) {
      const effect = await effectOf(name, right.with(at, right[at + 1]).with(at + 1, right[at]));
      if (effect === "noticed" || name === "approximateSize") continue;
      assert.notDeepEqual(effect, await effectOf(name, right), name);
    }
  }
});

test("the package's functions check their arguments too", async () => {
  const folder = newFolder();
  for (const args of [[{ valueEncodng: "json" }], ["json"], [{}, "extra"], [{ readOnly: "no" }],
    [{ timeout: 5 }]]) {
    for (const name of ["open", "connect"]) await assertRefused(/takes|must be/, ashlar, name, folder, ...args);
    await assertRefused(/takes/, ashlar, "memory", ...args);
    await assertRefused(/takes/, ashlar, "restoreBackup", folder, folder, ...args);
  }
  await assertRefused(/option of connect/, ashlar, "open", folder, { password: "secret" });
  await assertRefused(/'readonly'/, new ashlar.AshlarLevel(folder, { readonly: true }), "put", "k", "v");
  assert.equal(fs.existsSync(folder), false);
  await assertRefused(/takes 0/, ashlar, "newId", "user:");
  await assertRefused(/must be a string/, ashlar, "words", ["a"]);
  await assertRefused(/takes 1/, ashlar, "words", "a", "en");
  assert.deepEqual([["A b"].map(ashlar.words), ["a:b"].map(ashlar.splitKey)], [[["a", "b"]], [["a", "b"]]]);
  assert.equal(new Set(Array.from({ length: 2 }, ashlar.newId)).size, 2);
  await (await ashlar.open(folder, { ...SMALL, cacheSize: 1 << 20 })).close();
});

inDatabase("a refusal says what the call takes", async (db) => {
  await assertRefused(/'stars'.*countWhere/, db, "count", "t:", { stars: 1 });
  await assertRefused(/batch\(\) deletes several/, db, "del", "a", "b");
  await assertRefused(/'start'.*gte/, db, "keys", { start: "a", end: "b" });
  await assertRefused(/'expiresIn'.*ttl/, db.sublevel("s"), "put", "k", "v", { expiresIn: 1000 });
  await assertRefused(/'expiresIn'/, db, "batch", [{ type: "put", key: "k", value: 1, expiresIn: 5 }]);
  await assertRefused(/'ttl'/, db, "batch", [{ type: "del", key: "k", ttl: 5 }]);
  await assertRefused(/'valueEncoding'/, db.batch().put("k", 1), "write", { valueEncoding: "utf8" });
  await assertRefused(/timestamp/, db, "put", "k", 1, { ttl: Date.now() + 1000 });
  await assertRefused(/timestamp/, db, "expire", "k", Date.now() + 1000);
  await assertRefused(/one key/, db.batch().del("a", "b"), "write");
  await assertRefused(/counts documents/, db, "group", "", { values: { n: { $count: "age" } } });
  await assertRefused(/utf8, buffer/, db, "getCollection", "k", { valueEncoding: "json" });
  await assertRefused(/'ttl'/, db, "sublevel", "t", { ttl: 5 });
  await assertRefused(/'cached'/, db.sublevel("t", { cached: true }), "get", "k");
  assert.equal(await db.count(), 0);
});

inDatabase("an option that promises what the call does not do is refused", async (db) => {
  const { signal } = new AbortController();
  for (const [name, options] of [["put", { upsert: false }], ["put", { snapshot: db.snapshot() }],
    ["put", { signal }], ["get", { ttl: 5 }], ["del", { ttl: 5 }], ["clear", { prefix: "k", ttl: 5 }],
    ["count", { keyEncoding: "hex" }], ["open", { valueEncoding: "utf8" }]]) {
    await assertRefused(/has no option/, db, name, ...RIGHT_CALLS[name], options);
  }
});

inDatabase("hooks and listeners get their own options", async (db) => {
  const sublevel = db.sublevel("s");
  const events = [];
  sublevel.on("write", (operations) => events.push(...operations));
  await sublevel.put("k", "1", { author: "ann" });
  await sublevel.batch().del("k", { author: "bob" }).write();
  assert.deepEqual(events.map(({ author }) => author), ["ann", "bob"]);
  await assertRefused(/'expiresIn'/, sublevel, "put", "k", "1", { expiresIn: 5 });
  await assertRefused(/'author'/, db, "put", "k", 1, { author: "ann" });
  await sublevel.batch(events.slice(0, 1));
  assert.equal(await sublevel.get("k"), "1");
  db.hooks.newsub.add(() => {});
  await db.sublevel("t", { forTheHook: true }).put("k", "1");
});

inDatabase("clear takes the options of an iterator", async (db) => {
  await db.batch([..."abcdefg"].map((key) => ({ type: "put", key, value: 1 })));
  await assert.rejects(db.clear({ keys: ["a"] }), INVALID);
  await db.clear({ keys: true, values: false, fillCache: false, limit: 5 });
  assert.deepEqual(await db.keys().all(), ["f", "g"]);
});

inDatabase("a scan's undefined bound is no bound", async (db) => {
  for (const level of [db, db.sublevel("s")]) {
    await level.batch().put("a", 1).put("z", 1).write();
    for (const bound of ["gt", "gte", "lt", "lte", "prefix"]) {
      assert.deepEqual(await level.keys({ [bound]: undefined }).all(), ["a", "z"]);
      assert.equal((await level.values({ [bound]: undefined, keyEncoding: "json" }).all()).length, 2);
    }
    assert.deepEqual(await level.keys({ gte: null, gt: "a" }).all(), ["z"]);
  }
});

inDatabase("a deletion or update without its filter or bound is refused", async (db) => {
  const sublevel = db.sublevel("s");
  await Promise.all([db.put("u:1", WHERE), sublevel.put("a", "1")]);
  for (const missing of [undefined, null, "", Buffer.alloc(0)]) {
    for (const range of [missing, { prefix: missing }, { gt: missing }, { gte: missing }]) {
      for (const level of [db, sublevel]) await assert.rejects(level.clear(range), INVALID);
    }
  }
  for (const lt of [undefined, NaN]) await assert.rejects(db.clear({ gte: "a", lt }), INVALID);
  for (const missing of [undefined, null, "", " "]) {
    for (const options of [undefined, { inBatches: true }]) {
      await assert.rejects(db.deleteWhere("u:", missing, options), /filter is missing/);
      await assert.rejects(db.updateWhere("u:", missing, { age: 1 }, options), /filter is missing/);
    }
    await assert.rejects(db.updateOne("u:", missing, { age: 1 }), /filter is missing/);
  }
  assert.deepEqual(await db.values().all(), [1, WHERE]);
  assert.equal(await db.deleteWhere("u:", {}), 1);
  await db.clear();
  assert.equal(await db.count(), 0);
});

inDatabase("a key may end with a wildcard", async (db) => {
  async function check(level) {
    await level.put("acl:ann", 1);
    await level.put("acl:*", 1);
    assert.deepEqual(await level.keys("acl:*").all(), ["acl:*"]);
    await level.del("acl:*");
    await level.put("acl:*", 1);
    await level.clear("acl:*");
    for (const call of ["del", "keys", "clear"]) await assertRefused(/without wildcards/, level, call, "acl:*");
    assert.deepEqual(await level.keys("acl:").all(), ["acl:ann"]);
  }
  await db.transaction(check);
  for (const level of [db, db.sublevel("s")]) await check(level);
});

inDatabase("clear refuses what would widen it", async (db) => {
  await db.put("b", 1);
  for (const args of [["a", "b"], [{ gte: "a", end: "b" }], [{ limit: "0" }], ["b", { limit: 0 }],
    [{ gte: "a", Lt: "b" }], [{ key: undefined }]]) {
    await assert.rejects(db.clear(...args), { code: "ASHLAR_INVALID_ARGUMENT" });
  }
  assert.equal(await db.get("b"), 1);
});

inDatabase("a loop that feeds itself is refused", async (db) => {
  let next = 100_000;
  await db.put("o:1", "x".repeat(900));
  await assert.rejects(db.transaction(async (tx) => {
    for await (const value of tx.values("o:")) {
      await tx.batch(Array.from({ length: 50 }, () => ({ type: "put", key: `o:${next++}`, value })));
    }
  }), { code: "ASHLAR_TOO_LARGE" });
  assert.equal(await db.count(), 1);
});

inDatabase("a commit takes the strongest durability", async (db) => {
  await db.put("k", 0);
  for (const write of [(tx) => tx.put("k", 1, { sync: true }), () => db.increment("k", 1, { sync: true }),
    (tx) => tx.batch([{ type: "del", key: "n", sync: true }]),
    () => db.transaction((tx) => tx.put("k", 1), { durability: "disk" })]) {
    for (let round = 0; round < 10; round++) { // the periodic sync alone would not keep up
      const before = (await db.statistics()).log_syncs;
      await db.transaction(write, { durability: "process" });
      assert.ok((await db.statistics()).log_syncs > before, `${write}`);
    }
  }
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
