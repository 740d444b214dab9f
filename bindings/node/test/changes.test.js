// The change feed.
"use strict";

const assert = require("node:assert/strict");
const { test } = require("node:test");
const { isDeepStrictEqual } = require("node:util");
const { AshlarLevel } = require("../lib");
const { MODE, SMALL, newFolder, withDatabase } = require("./support");

const ONE_ORDER = { skip: MODE === "gateway" && "only the commits of one shard have an order" };
const DONE = { value: undefined, done: true };
const put = (key, value) => ({ type: "put", key, value });
const nextChanges = async (feed) => (await feed.next()).value.changes;

test("a feed gives each kind of change from its start on", ONE_ORDER, withDatabase(async (db) => {
  await db.put("before", 0);
  const feed = db.changes();
  const waiting = feed.next();
  await db.transaction((tx) => tx.batch([put("a", { n: 1 }), put("é", [2])]));
  const { value: commit } = await waiting;
  assert.deepEqual(commit.changes, [put("a", { n: 1 }), put("é", [2])]);
  assert.ok(commit.sequence > 0 && Math.abs(commit.time - Date.now()) < 3600 * 1000);
  const expiresAt = new Date("2200-01-01");
  await db.expire("a", expiresAt);
  await db.del("a");
  await db.put("", 3);
  assert.deepEqual(await Promise.all([feed, feed, feed].map(nextChanges)),
    [[{ ...put("a", { n: 1 }), expiresAt }], [{ type: "del", key: "a" }], [put("", 3)]]);
  // A server deletes a small range key by key.
  await db.batch(Array.from({ length: 1500 }, (_, i) => put(`m${i}`, i)));
  await db.clear({ gte: "m", lt: "n" });
  assert.equal((await nextChanges(feed)).length, 1500);
  assert.deepEqual(await nextChanges(feed),
    [{ type: "clear", gte: Buffer.from("m"), lt: Buffer.from("n") }]);
}, { valueEncoding: "json" }));

test("clear() is one range deletion, as a cluster requires", async () => {
  const db = new AshlarLevel(newFolder(), SMALL);
  const [changes] = await Promise.all([nextChanges(db.changes()), db.clear()]);
  assert.deepEqual([...new Set(changes.map(({ type }) => type))], ["clear"]);
  await db.close();
});

test("a token resumes a prefix after the last commit that was taken", withDatabase(async (db) => {
  let after = db.changes().token;
  // The hash tag keeps them on one shard of a cluster, so that they have an order.
  const keys = ["user:{a}1", "user:{a}2", "user:{a}3"];
  for (const key of [keys[0], "other", ...keys.slice(1)]) await db.put(key, "v");
  for (const key of keys) {
    const feed = db.changes({ prefix: "user:", after, valueEncoding: "buffer" });
    assert.deepEqual(await nextChanges(feed), [put(key, Buffer.from("v"))]);
    await db.close();
    after = feed.token;
    await db.open();
  }
}));

test("a snapshot and its feed make an exact copy", withDatabase((db) => withDatabase(async (to) => {
  const step = (i) => (i % 50 === 0
    ? db.clear({ gt: String(i % 7), ...(i % 100 && { lte: "8" }) })
    : db.batch([put(String(i * 7 % 97), String(i).repeat(1000)), { type: "del", key: i % 89 }]));
  for (let i = 0; i < 70; i++) await step(i);
  const snapshot = db.snapshot();
  await step(70);
  const feed = db.changes({ snapshot });
  const writing = (async () => {
    for (let i = 71; i < 320; i++) await step(i);
    await db.put("end", "");
  })();
  for await (const [key, value] of db.iterator({ snapshot })) await to.put(key, value);
  await snapshot.close();
  let ended = false;
  const isCopied = async () =>
    isDeepStrictEqual(await to.iterator().all(), await db.iterator().all());
  for await (const { changes } of feed) {
    for (const each of changes) {
      await (each.type === "clear" ? to.clear({ ...each, keyEncoding: "buffer" }) : to.batch([each]));
    }
    if (changes.at(-1).key === "end") ended = true;
    // A gateway may show other shards' earlier commits after the last one.
    if (ended && (MODE !== "gateway" || await isCopied())) break;
  }
  await writing;
  assert.deepEqual(await to.iterator().all(), await db.iterator().all());
  assert.deepEqual(await feed.next(), DONE);
})()));

test("more feeds may wait than the pool has threads", withDatabase(async (db) => {
  const waiting = Array.from({ length: 20 }, () => nextChanges(db.changes({ prefix: "last" })));
  for (let i = 0; i < 300; i++) await db.put("other", i);
  await db.put("last", "1");
  assert.deepEqual(await Promise.all(waiting), waiting.map(() => [put("last", "1")]));
}));

test("close(), a signal or closing the database ends a waiting feed", withDatabase(async (db) => {
  const controller = new AbortController();
  const { signal } = controller;
  const feeds = [db.changes(), db.changes({ signal }), db.changes()];
  const [closed, aborted, ended] = feeds.map((feed) => feed.next());
  await db.get("key");
  await feeds[0].close();
  assert.deepEqual(await closed, DONE);
  controller.abort();
  await assert.rejects(aborted, { code: "LEVEL_ABORTED" });
  await assert.rejects(db.changes({ signal }).next(), { code: "LEVEL_ABORTED" });
  await db.close();
  assert.deepEqual(await ended, DONE);
}));

test("a value that cannot be decoded is not skipped", withDatabase(async (db) => {
  const feed = db.changes({ valueEncoding: "json" });
  await db.put("logo", "no JSON");
  await assert.rejects(feed.next(), { code: "LEVEL_DECODE_ERROR", message: /logo/ });
  assert.deepEqual(await nextChanges(db.changes({ after: feed.token })), [put("logo", "no JSON")]);
}));

test("wrong options are refused", withDatabase((db) => {
  for (const options of ["user:", { after: "nonsense" }, { after: 1 }, { prefix: 1 }, { since: "" },
    { signal: {} }, { after: db.changes().token, snapshot: db.snapshot() }]) {
    assert.throws(() => db.changes(options), { code: "ASHLAR_INVALID_ARGUMENT" });
  }
}));

test("a feed waits for its database to open", async () => {
  const db = new AshlarLevel(newFolder(), SMALL);
  const [changes] = await Promise.all([nextChanges(db.changes()), db.put("a", "1")]);
  assert.deepEqual(changes, [put("a", "1")]);
  await db.close();
  const missing = new AshlarLevel(newFolder(), { createIfMissing: false });
  await assert.rejects(missing.changes().next(), { code: "LEVEL_DATABASE_NOT_OPEN" });
});

test("a feed closes at the end of `await using`", withDatabase(async (db) => {
  let waiting;
  {
    await using feed = db.changes();
    waiting = feed.next();
  }
  assert.equal((await waiting).done, true);
}));
