// Mistakes and habits from other databases that would lose data.
"use strict";

const assert = require("node:assert/strict");
const { test } = require("node:test");
const { withDatabase } = require("./support");

const INVALID = { code: "ASHLAR_INVALID_ARGUMENT" };
const KEYS = ["car", "cart:1", "cart:2", "cart:\u{10ffff}x", "cart;", "user:1"];
const CARTS = KEYS.slice(1, 4);

const inDatabase = (name, body) => test(name, withDatabase(body));
const fill = (level) => level.batch(KEYS.map((key) => ({ type: "put", key, value: "1" })));

inDatabase("ranges take a prefix, also in sublevels and transactions", async (db) => {
  async function check(level) {
    for (const prefix of ["cart:", { prefix: "cart:" }, Buffer.from("cart:")]) {
      await fill(level);
      assert.deepEqual(await level.keys(prefix).all(), CARTS);
      assert.equal((await level.values(prefix).all()).length, 3);
      assert.equal((await level.iterator(prefix).all()).length, 3);
      await level.clear(prefix);
      assert.deepEqual(await level.keys().all(), ["car", "cart;", "user:1"]);
    }
    await level.clear();
  }
  await check(db);
  await check(db.sublevel("shop").sublevel("inner"));
  await db.transaction(check);
});

inDatabase("a prefix narrows the other bounds", async (db) => {
  await fill(db);
  const keys = (range) => db.keys({ prefix: "cart:", ...range }).all();
  assert.deepEqual(await keys({ gt: "cart:1" }), CARTS.slice(1));
  assert.deepEqual(await keys({ gt: "a", lte: "z" }), CARTS);
  assert.deepEqual(await keys({ lt: "cart:2", reverse: true }), ["cart:1"]);
  assert.deepEqual(await keys({ gte: "d" }), []);
  assert.deepEqual(await keys({ keyEncoding: "buffer" }), CARTS.map((key) => Buffer.from(key)));
  assert.deepEqual(await db.keys("cart:\u{10ffff}").all(), CARTS.slice(2));
  assert.deepEqual([...db.entriesSync("cart:")].map(([key]) => key), CARTS);
  assert.throws(() => db.keys({ prefix: "63", keyEncoding: "hex" }), INVALID);
});

inDatabase("clear refuses what it would take for all keys", async (db) => {
  await fill(db);
  for (const range of [["cart:1"], /^cart/, 7, { start: "cart:" }, { prefix: undefined },
    { prefix: null }, { where: { n: 1 } }]) {
    await assert.rejects(db.clear(range), INVALID);
  }
  assert.equal(await db.count(), KEYS.length);
});

inDatabase("a filter that would lose a part is refused", async (db) => {
  await db.put("u:1", JSON.stringify({ n: 1 }));
  class Criteria {
    get n() {
      return 2;
    }
  }
  for (const filter of [{ [Symbol.for("or")]: [{ n: 2 }] }, { $and: [{ [Symbol("n")]: 2 }] },
    Object.create({ n: 2 }), new Criteria()]) {
    await assert.rejects(db.deleteWhere("u:", filter), INVALID);
  }
  assert.equal(await db.countWhere("u:", Object.create(null)), 1);
});

inDatabase("a merge patch does not replace a counter", async (db) => {
  await db.put("user:1", "{}");
  await db.increment("user:next", 7);
  await assert.rejects(db.updateWhere("user:", {}, { plan: "free" }), /user:next/);
  await assert.rejects(db.update("user:next", { plan: "free" }), INVALID);
  assert.deepEqual(await db.values().all(), ["{}", "7"]);
});

inDatabase("a duration does not depend on a fake clock", async (db) => {
  await db.put("a", "1");
  const now = test.mock.method(Date, "now", () => 1000);
  await db.expire("a", 3_600_000).finally(() => now.mock.restore());
  assert.ok(await db.ttl("a") > 3_500_000);
});

inDatabase("the calls that a body has not awaited are committed together", async (db) => {
  const keys = ["a", "b", "c"];
  await db.transaction(async (tx) => {
    await tx.put("first", "1");
    keys.forEach(async (key) => {
      await tx.get(key);
      await tx.keys(key).all();
      await tx.put(key, "1");
      await tx.put(key, "2");
    });
  });
  assert.deepEqual(await db.values().all(), ["2", "2", "2", "1"]);

  const tx = await db.begin();
  await tx.put("first", "lost");
  keys.forEach((key) => tx.get(key).then(() => tx.put(key, undefined)).catch(() => {}));
  await assert.rejects(tx.commit(), { code: "LEVEL_INVALID_VALUE" });
  assert.deepEqual(await db.values().all(), ["2", "2", "2", "1"]);
});
