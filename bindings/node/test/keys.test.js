// Keys, values, ranges, TTL and concurrent writes.
"use strict";

const assert = require("node:assert/strict");
const { execFileSync } = require("node:child_process");
const { randomBytes } = require("node:crypto");
const path = require("node:path");
const { test } = require("node:test");
const { setTimeout: sleep } = require("node:timers/promises");
const { pathToFileURL } = require("node:url");
const { AshlarLevel, open, restoreBackup } = require("../lib");
const { MODE, ON_SERVER, SMALL, newFolder, randomFrom, withDatabase } = require("./support");

const INVALID = { code: "ASHLAR_INVALID_ARGUMENT" };
const HOUR = 3600 * 1000;
const ONLY_OPEN = { skip: MODE !== "exclusive" && "only open() waits for the lock" };
const ONLY_FOLDER = { skip: ON_SERVER && "needs a local folder" };
const WITH_CLI = { skip: !process.env.ASHLAR_PROGRAM && "needs the CLI" };
const hex = (data) => Buffer.from(data).toString("hex");

function entriesInRange(model, { gt, gte, lt, lte, reverse, limit }) {
  const entries = [...model].sort(([a], [b]) => (a < b ? -1 : 1)).filter(([key]) =>
    (gt === undefined || key > gt) && (gte === undefined || key >= gte) &&
    (lt === undefined || key < lt) && (lte === undefined || key <= lte));
  return (reverse ? entries.reverse() : entries).slice(0, limit);
}

// The keys surround the empty key, the key that stores it, and the engine's own keys.
const MODEL_KEYS = ["", "00", "0000", "0061", hex("\0ashlar:empty-ke"), hex("\0ashlar:empty-key\0"),
  "0062", "01", "61", "6100", "62", "ff", "ffff", "ffff00", "ffffff"];

async function compareWithModel(store, seed) {
  const random = randomFrom(seed);
  const pick = (items) => items[random(items.length)];
  const model = new Map();
  for (let step = 0; step < 800; step++) {
    const key = pick(MODEL_KEYS);
    const value = pick(["", "é", "x"]).repeat(pick([1, 1, 1, 200, 200, 20000])) + pick(["", step]);
    const range = { reverse: random(2) === 0 };
    for (const bound of [pick(["gt", "gte"]), pick(["lt", "lte"])]) {
      if (random(3) > 0) range[bound] = pick(MODEL_KEYS);
    }
    if (random(3) === 0) range.limit = random(4);
    // clear() takes an empty bound that stands alone for a missing one.
    if ((range.gt ?? range.gte) === "" && !("lt" in range)) range.lte ??= "ffffff";
    const expected = entriesInRange(model, range);
    const put = () => model.set(key, value);
    const del = () => model.delete(key);
    await pick([
      () => put() && store.put(key, value),
      () => put() && store.putSync(key, value),
      () => put() && store.batch([{ type: "del", key }, { type: "put", key, value }]),
      () => put() && store.batch().put(key, value).write(),
      () => Promise.all([del(), store.del(key)]),
      () => [del(), store.delSync(key)],
      () => Promise.all([...expected.map(([each]) => model.delete(each)), store.clear(range)]),
      async () => assert.equal(await store.get(key), model.get(key)),
      async () => assert.equal(await store.has(key), model.has(key)),
      async () => assert.equal(await store.count(), model.size),
      async () => assert.equal(store.getSync(key), model.get(key)),
      async () => assert.deepEqual(await store.iterator(range).all(), expected),
      async () => assert.deepEqual([...store.entriesSync(range)], expected),
    ])();
  }
}

test("a database agrees with a model",
  withDatabase((db) => compareWithModel(db, 1), { keyEncoding: "hex" }));

test("a transaction agrees with a model",
  withDatabase((db) => db.transaction((tx) => compareWithModel(tx, 2)), { keyEncoding: "hex" }));

test("the key that stores the empty key is refused", withDatabase(async (db) => {
  await assert.rejects(db.put("\0ashlar:empty-key", "x"), INVALID);
}));

test("the program sees the same bytes", WITH_CLI, async () => {
  const folder = newFolder();
  // A sanitized program has its own copy of the runtime that Node preloads.
  const options = { encoding: "utf8", env: { ...process.env, LD_PRELOAD: "" } };
  const program = (...words) =>
    execFileSync(process.env.ASHLAR_PROGRAM, [folder, ...words], options).trim();
  program("set", "from:program", '{"city":"Zürich"}');
  const db = await open(folder, { valueEncoding: "json" });
  assert.deepEqual(await db.get("from:program"), { city: "Zürich" });
  await db.put("clé", { name: "Zoë", age: 30 });
  await db.close();
  assert.deepEqual(JSON.parse(program("get", "clé")), { name: "Zoë", age: 30 });
});

test("strings of every length near the addon's buffer size survive", withDatabase((db) => {
  for (let length = 240; length < 270; length++) {
    for (const last of ["a", "é", "€", "🐄"]) {
      const text = "x".repeat(length) + last;
      db.putSync(text, text);
      assert.equal(db.getSync(Buffer.from(text), { keyEncoding: "buffer" }), text);
    }
  }
}));

test("values of getSync stay intact while more are read", withDatabase((db) => {
  const sizes = [0, 1, 100, 511, 513, 5000, 16384, 16385, 2 << 20];
  const values = sizes.map((size, i) => Buffer.alloc(size, i));
  values.forEach((value, i) => db.putSync(i, value));
  const read = Array.from({ length: 200 }, (_, i) => db.getSync(i % sizes.length));
  read.forEach((value, i) => assert.deepEqual(value, values[i % sizes.length]));
}, { valueEncoding: "buffer" }));

test("a Buffer may be reused as soon as a call has taken it", withDatabase(async (db) => {
  const buffer = Buffer.from("a");
  const chained = db.batch().put(buffer, buffer);
  const put = db.put(buffer.fill("b"), buffer);
  buffer.fill("c");
  await Promise.all([put, chained.write()]);
  assert.deepEqual((await db.iterator().all()).flat().map(String), ["a", "a", "b", "b"]);
}, { keyEncoding: "buffer", valueEncoding: "buffer" }));

test("a long scan returns every entry of its snapshot", withDatabase(async (db) => {
  const entries = Array.from({ length: 20000 }, (_, i) => [String(1e5 + i), `${i}`.repeat(20)]);
  await Promise.all(entries.map(([key, value]) => db.put(key, value)));
  const [iterator, syncIterator] = [db.iterator(), db.entriesSync()];
  await db.clear();
  const seen = [];
  for await (const entry of iterator) seen.push(entry);
  assert.deepEqual(seen, entries);
  assert.deepEqual([...syncIterator], entries);
}));

test("concurrent writes keep their order and share commits", withDatabase(async (db) => {
  await Promise.all(Array.from({ length: 1000 }, (_, i) => db.put("key", i)));
  assert.equal(await db.get("key"), "999");
  assert.ok((await db.statistics()).commits < 10);
}, { durability: "disk" }));

test("a refused write does not fail the writes beside it", withDatabase(async (db) => {
  const keys = ["a", "b", "x".repeat(70000), "c"];
  const results = await Promise.allSettled(keys.map((key) => db.put(key, "1")));
  assert.deepEqual(results.map(({ reason }) => reason?.code),
    [undefined, undefined, "ASHLAR_TOO_LARGE", undefined]);
  assert.deepEqual(await db.keys().all(), ["a", "b", "c"]);
}));

test("a get does not see writes that are made after it", withDatabase(async (db) => {
  const gets = Array.from({ length: 100 }, (_, i) => {
    db.putSync("key", i);
    return db.get("key");
  });
  assert.deepEqual(await Promise.all(gets), gets.map((_, i) => String(i)));
}));

test("no kind of read sees any kind of later write", withDatabase(async (db) => {
  const reads = [() => db.get("k"), () => db.getMany(["k"]), () => db.has("k"), () => db.ttl("k"),
    () => db.hasMany(["j", "k"]), () => db.count()];
  const read = () => Promise.all(Array.from({ length: 120 }, (_, i) => reads[i % reads.length]()));
  await db.put("k", "{}");
  const expected = await read();
  for (const write of [() => db.del("k"), () => db.delSync("k"), () => db.clear(),
    () => db.expire("k", HOUR), () => db.deleteWhere("", {}), (tx) => tx.commit()]) {
    const tx = await db.begin();
    await tx.del("k");
    assert.deepEqual((await Promise.all([read(), write(tx)]))[0], expected, String(write));
    await tx.rollback();
    await db.put("k", "{}");
  }
}));

test("approximateSize follows the data from memory into the files", withDatabase(async (db) => {
  const groups = [["a", 4000, 100], ["b", 100, 20000], ["c", 1000, 300]];
  for (const [name, count, bytes] of groups) {
    await Promise.all(Array.from({ length: count },
      (_, i) => db.put(name + (1e4 + i), randomBytes(bytes))));
  }
  for (const stage of ["sync", "flush", "compact"]) {
    await db[stage]();
    for (const [start, end, bytes] of [["a", "b", 4e5], ["a11000", "a12000", 1e5], ["b", "c", 2e6],
      ["b10050", "b10075", 5e5], ["c", "d", 3e5], ["", "z", 27e5], ["d", "z", 0], ["c", "a", 0],
      ["b", "b", 0], ["a", "", 0]]) {
      const size = await db.approximateSize(start, end);
      assert.ok(size >= bytes * 0.7 && size <= bytes * 1.6, `${stage}, ${start}-${end}: ${size}`);
    }
  }
  assert.equal(await db.approximateSize("61", "62", { keyEncoding: "hex" }),
    await db.approximateSize("a", "b"));
  await assert.rejects(db.approximateSize("a"), { code: "LEVEL_INVALID_KEY" });
}, { valueEncoding: "buffer" }));

test("approximateSize finds a few large values among many small ones", withDatabase(async (db) => {
  for (let first = 100000; first < 120000; first += 1000) {
    await db.batch(Array.from({ length: 1000 }, (_, i) => (
      { type: "put", key: `k${first + i}`, value: randomBytes(4) })));
  }
  for (const key of ["k102000", "k112000"]) await db.put(key, randomBytes(1e6));
  await db.compact();
  for (const [start, end, bytes] of [["k100001", "k105000", 1e6], ["k100001", "k119999", 2e6],
    ["k103000", "k119999", 1e6]]) {
    const size = await db.approximateSize(start, end);
    assert.ok(size >= bytes && size <= bytes * 1.6, `${start}-${end}: ${size}`);
  }
}, { valueEncoding: "buffer" }));

test("a value that its encoding cannot express is refused", withDatabase(async (db) => {
  await db.put("key", 1);
  await assert.rejects(db.put("key", () => {}), INVALID);
  await assert.rejects(db.batch([{ type: "put", key: "key", value: Symbol() }]), INVALID);
  assert.throws(() => db.putSync("key", () => {}), INVALID);
  assert.equal(await db.get("key"), 1);
}, { valueEncoding: "json" }));

test("synchronous writes emit events, and do not bypass hooks", withDatabase((db) => {
  const events = [];
  db.on("write", ([{ type, key }]) => events.push([type, key]));
  db.putSync("a", "1");
  db.delSync("a");
  assert.deepEqual(events, [["put", "a"], ["del", "a"]]);
  db.hooks.prewrite.add(() => {});
  assert.throws(() => db.putSync("a", "1"), { code: "LEVEL_NOT_SUPPORTED" });
}));

test("every way of writing takes a ttl", withDatabase(async (db) => {
  const write = async (ttl) => {
    await db.put("a", "1", { ttl });
    db.putSync("b", "1", { ttl });
    await db.batch([{ type: "put", key: "c", value: "1", ttl }]);
    await db.batch([{ type: "put", key: "d", value: "1" }], { ttl });
    await db.batch().put("e", "1", { ttl }).write();
    await db.sublevel("f").put("g", "1", { ttl });
    await db.transaction((tx) => tx.put("h", "1", { ttl }));
  };
  await write(HOUR);
  const left = await Promise.all((await db.keys().all()).map((key) => db.ttl(key)));
  assert.equal(left.filter((ms) => ms > HOUR / 2 && ms <= HOUR).length, 7);
  await write(1);
  await sleep(20);
  assert.deepEqual(await db.keys().all(), []);
}));

test("expire and persist change the expiry", withDatabase(async (db) => {
  assert.deepEqual([await db.ttl("a"), await db.expire("a", 1), await db.persist("a")],
    [undefined, false, false]);
  await db.put("a", "1");
  assert.equal(await db.expire("a", HOUR), true);
  assert.ok(await db.ttl("a") <= HOUR);
  assert.equal(await db.persist("a"), true);
  assert.equal(await db.ttl("a"), Infinity);
  for (const when of [NaN, "1", null, undefined, new Date(NaN), 1e300]) {
    await assert.rejects(db.expire("a", when), INVALID);
  }
  for (const ttl of [0, -1, NaN, "1", 1e300]) {
    await assert.rejects(db.put("a", "2", { ttl }), INVALID);
  }
  assert.equal(await db.get("a"), "1");
  await db.expire("a", new Date(0));
  assert.equal(await db.has("a"), false);
}));

test("increment is atomic and exact", withDatabase(async (db) => {
  await Promise.all(Array.from({ length: 100 }, () => db.increment("n")));
  assert.equal(await db.increment("n", -1), 99);
  assert.equal(await db.increment("n", Number.MAX_SAFE_INTEGER), 2n ** 53n + 98n);
  for (const delta of [2n ** 63n, 2n ** 63n - 1n, 0.5]) {
    await assert.rejects(db.increment("n", delta), INVALID);
  }
}));

test("a snapshot or sublevel of another database is refused", withDatabase(async (db) => {
  await withDatabase(async (other) => {
    await assert.rejects(db.get("a", { snapshot: other.snapshot() }), INVALID);
    const sublevel = other.sublevel("s");
    await assert.rejects(db.batch([{ type: "del", key: "a", sublevel }]), INVALID);
  })();
}));

test("opening creates parent folders, and reports what is wrong", async () => {
  const folder = path.join(newFolder(), "a", "b");
  const db = await open(pathToFileURL(folder), SMALL);
  await db.put("key", "value");
  const causeOf = (options) => open(folder, options).then(assert.fail, (error) => error.cause.code);
  assert.equal(await causeOf({}), "LEVEL_LOCKED");
  for (const options of [{ durability: "none" }, { memoryBudget: 1 }, { compression: "gzip" }]) {
    assert.equal(await causeOf(options), INVALID.code);
  }
  assert.throws(() => new AshlarLevel("a\0b"), INVALID);
  const reader = await open(folder, { readOnly: true });
  assert.equal(await reader.get("key"), "value");
  await assert.rejects(reader.put("key", "other"), { code: "LEVEL_READONLY" });
  await Promise.all([reader.close(), db.close()]);
});

test("the main thread runs while open() waits for the lock", ONLY_OPEN, withDatabase(async (db) => {
  const waiting = open(db.location, { ...SMALL, lockWait: 600000 });
  await sleep(50);
  await db.put("key", "value");
  await db.close();
  const next = await waiting;
  assert.equal(await next.get("key"), "value");
  await next.close();
}));

test("backups and checkpoints hold the data", ONLY_FOLDER, withDatabase(async (db) => {
  const [backups, restored, checkpoint] = [newFolder(), newFolder(), newFolder()];
  await db.put("key", "value");
  await Promise.all([db.sync(), db.flush(), db.compact()]);
  assert.deepEqual((await db.verify()).problems, []);
  assert.equal((await db.backup(backups)).number, 1);
  assert.ok((await restoreBackup(backups, restored)).takenAt <= new Date());
  await db.checkpoint(checkpoint);
  for (const folder of [restored, checkpoint]) {
    const copy = await open(folder, SMALL);
    assert.equal(await copy.get("key"), "value");
    await copy.close();
  }
}));
