// Calls that are answered on the caller's thread: which ones, their order, and the event loop.
"use strict";

const assert = require("node:assert/strict");
const { execFileSync, spawnSync } = require("node:child_process");
const path = require("node:path");
const { test } = require("node:test");
const { setImmediate: nextTurn } = require("node:timers/promises");
const { connect, memory, open } = require("../lib");
const native = require("../lib/native");
const { MODE, SMALL, newFolder, scriptOf, withDatabase } = require("./support");

const JSON_VALUES = { ...SMALL, memoryBudget: 256 << 20, valueEncoding: "json" };
const inDatabase = (name, body) => test(name, withDatabase(body, JSON_VALUES));
const several = (count, make) => Array.from({ length: count }, (_, n) => make(n));
const keyOf = (n) => `d:${String(n).padStart(6, "0")}`;

async function fill(db, count) {
  const writes = several(count, (n) => ({ type: "put", key: keyOf(n), value: { n, city: n % 10 } }));
  while (writes.length > 0) await db.batch(writes.splice(0, 5000));
}

// The fewest calls of the addon that `call` gives to threads. A busy host may force some.
async function hopsOf(t, call) {
  let [hops, fewest] = [0, Infinity];
  for (const [name, original] of Object.entries(native)) {
    t.mock.method(native, name, (...args) => {
      const result = original(...args);
      if (result instanceof Promise) hops++;
      return result;
    });
  }
  for (let round = 0; round < 200 && fewest > 0; round++) {
    hops = 0;
    await call();
    fewest = Math.min(fewest, hops);
  }
  t.mock.restoreAll();
  return fewest;
}

const READS = [
  (db) => db.get(keyOf(1)), (db) => db.get("absent"), (db) => db.getMany([keyOf(1), keyOf(2)]),
  (db) => db.has(keyOf(1)), (db) => db.ttl(keyOf(1)), (db) => db.getPath(keyOf(1), "n"),
  (db) => db.count("d:"), (db) => db.findOne("d:", { n: 3 }), (db) => db.countWhere("d:", "n < 5"),
  (db) => db.find("d:", { city: 1 }, { sort: "-n", limit: 20 }).all(),
  (db) => db.findPage("d:", {}, { limit: 5 }), (db) => db.group("d:", { by: "city" }),
  (db) => db.keys({ gte: keyOf(3), limit: 5 }).all(),
];

for (const [name, create] of Object.entries({
  open: () => open(newFolder(), JSON_VALUES),
  connect: () => connect(newFolder(), JSON_VALUES),
  memory: () => memory({ valueEncoding: "json" }),
})) {
  test(`after ${name}(), only a commit that writes needs a thread`, { skip: MODE !== "exclusive" }, async (t) => {
    await using db = await create();
    await fill(db, 30);
    for (const read of READS) {
      assert.equal(await hopsOf(t, () => read(db)), 0, String(read));
      assert.equal(await hopsOf(t, () => db.transaction(read)), 0, `in a transaction: ${read}`);
    }
    assert.equal(await hopsOf(t, () => db.transaction(async (tx) => {
      await tx.put("a", await tx.get(keyOf(1)));
      await tx.update("a", { $inc: { n: 1 } });
      await tx.increment("commits");
      await db.transaction(() => db.del("a"));
    })), 1);
    for (const rows of [(tx) => tx.iterator("d:"), (tx) => tx.find("d:", "n >= 0")]) {
      assert.equal(await hopsOf(t, () => db.transaction(async (tx) => {
        let count = 0;
        for await (const [key] of rows(tx)) await tx.update(key, { count: ++count });
        assert.equal(count, 30);
      })), 1, String(rows));
    }
  });
}

test("a guest reads at once when it has a lease", { skip: MODE !== "guest" }, (t) => withDatabase(async (db) => {
  await fill(db, 30);
  await db.transaction((tx) => tx.find("d:", { n: 3 }).all());
  assert.equal(await hopsOf(t, () => db.get(keyOf(3))), 0);
  assert.equal(await hopsOf(t, () => db.findOne("d:", { n: 3 })), 0);
  assert.equal(await hopsOf(t, () => db.find("d:", {}, { limit: 20 }).all()), 0);
  assert.equal(await hopsOf(t, () => db.transaction(async (tx) => tx.put("a", await tx.get(keyOf(1))))), 1);
}, JSON_VALUES)());

inDatabase("errors arrive as rejections", async (db) => {
  const tx = await db.begin();
  await tx.put("text", "no number");
  const calls = [db.findOne("", "n >"), db.countWhere("", "n >"), db.find("", "n >").all(),
    db.get("k".repeat(70000)), tx.increment("text"), tx.rollbackTo("none")];
  await Promise.all(calls.map((call) => assert.rejects(call, { code: /^ASHLAR_/ })));
  await tx.rollback();
});

inDatabase("a call that is refused halfway runs again from its start", async (db) => {
  const rows = 20_000;
  await fill(db, rows);
  const tx = await db.begin();
  assert.deepEqual((await db.find("d:", "n = 0 or n >= 19999").all()).map(([key]) => key), [keyOf(0), keyOf(rows - 1)]);
  await tx.get("absent"); // after a success, the next call is tried again
  assert.equal(await tx.updateWhere("d:", {}, { $inc: { city: 10 } }), rows);
  assert.equal(await tx.countWhere("d:", "city >= 10 and city < 20"), rows);
  await tx.rollback();
});

inDatabase("a read on a thread does not see later writes, and a transaction's calls follow it", async (db) => {
  await fill(db, 20_000);
  const counted = db.countWhere("d:", "n >= 0");
  db.delSync(keyOf(19_999));
  assert.equal(await counted, 20_000);

  const tx = await db.begin();
  const calls = [tx.countWhere("d:", "n >= 0"), tx.del(keyOf(19_998)), tx.has(keyOf(19_998))];
  assert.throws(() => tx.getSync("n"), { code: "ASHLAR_BUSY" });
  assert.deepEqual(await Promise.all(calls), [19_999, undefined, false]);
  await tx.rollback();
});

inDatabase("a transaction's calls settle in order, whether at once, held or on a thread", async (db) => {
  await db.transaction(async (tx) => {
    const sums = [];
    await Promise.all(several(20_000, () => tx.increment("n").then((sum) => sums.push(sum))));
    assert.deepEqual(sums, several(20_000, (n) => n + 1));
  });
});

inDatabase("the commit waits for a caller that is between two calls", async (db) => {
  const after = async (ticks, value) => {
    for (let i = 0; i < ticks; i++) await undefined;
    return value;
  };
  for (let ticks = 0; ticks < 40; ticks++) {
    await db.transaction(async (tx) => {
      ["n"].forEach(async (key) => tx.put(key, await after(50, await tx.get(key) ?? 0) + 1));
      await after(ticks);
    });
  }
  assert.equal(await db.get("n"), 40);
});

inDatabase("nothing of a transaction reaches the next one", async (db) => {
  const seen = [];
  const first = await db.transaction(async (tx) => tx.put("a", 1).then(() => tx));
  const sublevel = await db.transaction((tx) => tx.sublevel("s"));
  await db.transaction((tx) => tx.on("write", () => seen.push("event")).hooks.prewrite.add(() => seen.push("hook")));
  await db.transaction(async (tx) => {
    for (const old of [first, sublevel]) await assert.rejects(old.put("b", "1"), { code: "LEVEL_DATABASE_NOT_OPEN" });
    assert.deepEqual([first.status, tx.status], ["closed", "open"]);
    await tx.put("c", 1);
  });
  assert.deepEqual([seen, await db.keys().all()], [[], ["a", "c"]]);
});

inDatabase("for await obeys limit, seek, close, a signal and a decoding error", async (db) => {
  await fill(db, 100);
  const keysOf = async (iterator, atFifth) => {
    const keys = [];
    for await (const key of iterator) if (keys.push(key) === 5) await atFifth?.(iterator);
    return keys;
  };
  const limited = db.keys({ limit: 8 });
  assert.deepEqual(await keysOf(limited, (keys) => keys.seek(keyOf(50))), [0, 1, 2, 3, 4, 50, 51, 52].map(keyOf));
  assert.equal(limited.count, 8);
  assert.deepEqual(await keysOf(db.keys({ limit: 7 }), async (keys) => assert.equal((await keys.nextv(9)).length, 2)),
    several(5, keyOf));
  await assert.rejects(keysOf(db.keys(), (keys) => keys.close()), { code: "LEVEL_ITERATOR_NOT_OPEN" });
  const controller = new AbortController();
  const aborted = db.keys({ signal: controller.signal });
  await assert.rejects(keysOf(aborted, () => controller.abort()), { code: "LEVEL_ABORTED" });
  await db.put(keyOf(7), "{", { valueEncoding: "utf8" });
  const broken = db.values();
  await assert.rejects(keysOf(broken), { code: "LEVEL_DECODE_ERROR" });
  assert.deepEqual([aborted.count, broken.count], [5, 7]);
});

// Returns the delays of a timer beside `work`, sorted. `clock` gives milliseconds.
async function delaysBeside(work, clock) {
  const delays = [];
  let last = clock();
  const note = () => delays.push(-last + (last = clock()));
  const timer = setInterval(note, 1);
  await work();
  note();
  clearInterval(timer);
  return delays.sort((a, b) => a - b);
}

// A busy host does not add to this thread's CPU time. The garbage collector does, in a few turns.
function threadMs() {
  const { user, system } = process.threadCpuUsage();
  return (user + system) / 1000;
}

function assertPunctual(delays, name) {
  const sum = (numbers) => numbers.reduce((a, b) => a + b, 0);
  const late = delays.filter((delay) => delay > 10);
  assert.ok(sum(late) < sum(delays) / 4, `${name}: ${delays.length} turns; the late ones took ${late} ms`);
}

const SLOW_HOST = Boolean(process.env.LD_PRELOAD) && "a sanitizer slows every call";

test("timers run beside loops of reads", { skip: MODE !== "exclusive" || SLOW_HOST }, withDatabase(async (db) => {
  await fill(db, 20_000);
  const repeat = async (times, call) => {
    for (let n = 0; n < times; n++) await call(keyOf(n % 20_000));
  };
  for (const work of [
    () => repeat(100_000, (key) => db.get(key)),
    () => repeat(300, (key) => Promise.all(several(200, () => db.get(key)))),
    () => Promise.all(several(5000, (n) => nextTurns(n % 20).then(() => repeat(10, (key) => db.get(key))))),
    () => db.transaction((tx) => repeat(30_000, (key) => tx.get(key))),
    () => repeat(10_000, () => db.transaction(() => {})),
    () => repeat(5000, (key) => db.keys({ gte: key, limit: 2 }).all()),
    () => repeat(3000, () => db.countWhere("", "n >").catch(() => {})),
    () => repeat(3, () => Promise.all(several(100, () => db.countWhere("d:", "n < 0")))),
    () => repeat(5, () => Array.fromAsync(db.iterator())),
  ]) {
    assertPunctual(await delaysBeside(work, threadMs), work);
  }
}, JSON_VALUES));

async function nextTurns(count) {
  for (let n = 0; n < count; n++) await nextTurn();
}

test("the caller's thread never waits for a slow disk", { skip: MODE !== "exclusive" || SLOW_HOST }, async () => {
  const [folder, options] = [newFolder(), { ...SMALL, valueEncoding: "json" }];
  const db = await open(folder, { ...options, compression: "none" });
  const text = "x".repeat(1000);
  for (let i = 0; i < 40; i++) {
    await db.batch(several(1000, (n) => ({ type: "put", key: keyOf(i * 1000 + n), value: { n, text } })));
  }
  await db.compact();
  await db.close();
  execFileSync("cc", ["-shared", "-fPIC", "-o", `${folder}.so`, path.join(__dirname, "uncached_disk.c")]);
  async function readAll(ashlar, location, settings) {
    const cold = await ashlar.connect(location, settings);
    const found = [(await cold.get("d:020000")).n, (await cold.findOne("d:03", { n: 7 })).key,
      await cold.transaction(async (tx) => (await tx.get("d:010001")).n),
      (await Array.fromAsync(cold.values())).length, await cold.countWhere("d:", { n: 1 }),
      await cold.transaction(async (tx) => (await Array.fromAsync(tx.values("d:01"))).length),
      await cold.transaction(async (tx) => (await Array.fromAsync(tx.find("d:02", "n < 9"))).length)];
    console.log(JSON.stringify(found));
    cold.getSync("d:005000"); // shows that the disk notices such a read
  }
  const child = spawnSync(process.execPath, ["-e", scriptOf(readAll, folder, options)],
    { encoding: "utf8", env: { ...process.env, LD_PRELOAD: `${folder}.so` } });
  assert.match(child.stdout, /^\[0,"d:030007",1,40000,40,10000,90\]\n(read\n)+$/, child.stderr);
});

inDatabase("a commit waits for the calls that callbacks are about to make", async (db) => {
  for (let round = 0; round < 20; round++) {
    const tx = await db.begin();
    const keys = [`a${round}`, `b${round}`];
    keys.forEach(async (key) => {
      await tx.has(key);
      await tx.has(`no ${key}`);
      await tx.put(key, 1);
    });
    await tx.put("log", round);
    await tx.commit();
    assert.deepEqual(await db.getMany(keys), [1, 1]);
  }
});

test("a write's durability does not pass to later transactions", async () => {
  const db = await open(newFolder(), { ...SMALL, durability: "process" });
  await db.put("k", "v", { sync: true });
  const before = (await db.statistics()).log_syncs;
  for (let n = 0; n < 50; n++) await db.transaction((tx) => tx.put("k", String(n)));
  assert.ok((await db.statistics()).log_syncs - before < 25);
  await db.close();
});

inDatabase("a custom encoding stays in its transaction", async (db) => {
  const valueEncoding = { name: "json", format: "utf8", encode: () => "custom", decode: String };
  await db.transaction((tx) => tx.put("a", 1, { valueEncoding }));
  await db.transaction((tx) => tx.put("b", 2, { valueEncoding: "json" }));
  assert.deepEqual(await db.getMany(["a", "b"], { valueEncoding: "utf8" }), ["custom", "2"]);
});

test("close() settles after the earlier calls, and ends retries", async () => {
  const db = await open(newFolder(), { ...SMALL, durability: "process" });
  const increment = async (tx) => tx.put("n", String(Number(await tx.get("n") ?? 0) + 1));
  const retried = Promise.allSettled(several(200, () => db.transaction(increment)));
  await nextTurns(3);
  let settled = 0;
  for (let n = 0; n < 20_000; n++) db.put(keyOf(n), "v").then(() => settled++);
  await db.close();
  assert.equal(settled, 20_000);
  assert.ok((await retried).every(({ reason }) => reason?.code !== "ASHLAR_CONFLICT"));
});

test("fake timers stop no call, and refusals print nothing", () => {
  async function write(ashlar, location, settings) {
    const holder = await ashlar.connect(location, settings);
    const guest = await ashlar.connect(location, settings);
    await holder.put("k", "v");
    console.log((await guest.transaction((tx) => tx.keys().all())).join());
    await guest.close();
    await holder.close();
  }
  const script = `require("node:test").mock.timers.enable(); ${scriptOf(write, newFolder(), SMALL)}`;
  const child = spawnSync(process.execPath, ["--no-warnings", "-e", script], { encoding: "utf8" });
  assert.deepEqual([child.stdout, child.stderr], ["k\n", ""]);
});
