"use strict";

const assert = require("node:assert/strict");
const { test } = require("node:test");
const { setTimeout: sleep } = require("node:timers/promises");
const { MODE, withDatabase } = require("./support");

const CONFLICT = { code: "ASHLAR_CONFLICT" };
const NOT_OPEN = { code: "LEVEL_DATABASE_NOT_OPEN" };
const inDatabase = (name, body) => test(name, withDatabase(body, { valueEncoding: "json" }));

inDatabase("writes are visible to others only after the commit", async (db) => {
  const tx = await db.begin();
  await tx.put("a", { n: 1 });
  assert.deepEqual([await tx.get("a"), tx.getSync("a")], [{ n: 1 }, { n: 1 }]);
  assert.equal(await db.get("a"), undefined);
  await tx.commit();
  assert.deepEqual(await db.get("a"), { n: 1 });
});

inDatabase("a body that throws or rolls back writes nothing", async (db) => {
  await assert.rejects(db.transaction(async (tx) => {
    await tx.put("a", 1);
    throw new Error("no");
  }), /no/);
  assert.equal(await db.transaction(async (tx) => {
    await tx.put("a", 1);
    await tx.rollback();
    return "result";
  }), "result");
  assert.equal(await db.count(), 0);
  // A server counts the command that asks. So does each shard, which ends a snapshot later.
  const own = { server: 1, gateway: 4 }[MODE] ?? 0;
  const open = async () => (await db.statistics()).open_transactions;
  for (let i = 0; MODE === "gateway" && i < 1000 && await open() > own; i++) await sleep(20);
  assert.equal(await open(), own);
});

inDatabase("an ended transaction refuses every call", async (db) => {
  for (const end of ["commit", "rollback"]) {
    const tx = await db.begin();
    const iterator = tx.iterator();
    await tx[end]();
    for (const call of [tx.put("a", 1), tx.get("a"), tx.countWhere(""), tx.commit(), tx.open()]) {
      await assert.rejects(call, NOT_OPEN);
    }
    await assert.rejects(iterator.next(), { code: "LEVEL_ITERATOR_NOT_OPEN" });
    await tx.rollback();
  }
});

inDatabase("a changed key or range conflicts, unless only writes are compared", async (db) => {
  const commitAfter = async (read, options) => {
    const tx = await db.begin(options);
    await read(tx);
    await db.increment("a");
    await tx.put("b", 1);
    return tx.commit();
  };
  await assert.rejects(commitAfter((tx) => tx.keys({ lt: "b" }).all()), CONFLICT);
  await assert.rejects(commitAfter((tx) => tx.get("a")), CONFLICT);
  assert.equal(await db.has("b"), false);
  await commitAfter((tx) => tx.get("a"), { isolation: "snapshot" });
});

inDatabase("many transactions on one key all succeed", async (db) => {
  let attempts = 0;
  const add = (tx) => tx.get("n").then((n = 0) => tx.put("n", n + 1)).finally(() => attempts++);
  await Promise.all(Array.from({ length: 500 }, () => db.transaction(add)));
  assert.equal(await db.get("n"), 500);
  if (MODE === "exclusive") assert.ok(attempts < 1500, `${attempts} attempts`);
});

inDatabase("loops of transactions on one key do not starve each other", async (db) => {
  await Promise.all(Array.from({ length: 4 }, async () => {
    for (let i = 0; i < 300; i++) await db.transaction((tx) => tx.increment("n"), { retries: 20 });
  }));
  assert.equal(await db.get("n"), 1200);
});

inDatabase("a slow transaction commits while rivals occupy the thread pool", async (db) => {
  let done = false;
  const rivals = Array.from({ length: 6 }, async () => {
    while (!done) {
      const tx = await db.begin();
      await tx.put("hot", 1);
      await tx.commit();
    }
  });
  const slow = db.transaction(async (tx) => {
    await tx.put("copy", await tx.has("hot"));
    await sleep(20);
  }, { retries: 1000 });
  await Promise.all([...rivals, slow.finally(() => (done = true))]);
});

inDatabase("a loop that raises its sort field gets each row once", async (db) => {
  const keys = Array.from({ length: 1500 }, (_, price) => `d:${price}`);
  await db.batch(keys.map((key, price) => ({ type: "put", key, value: { price } })));
  await db.createIndex("by_price", { prefix: "d:", fields: "price" });
  for (const plan of ["scan", "index by_price"]) {
    const tx = await db.begin();
    let rows = 0;
    for await (const [key, { price }] of tx.find("d:", {}, { sort: "price", plan })) {
      assert.equal(key, keys[rows++]);
      await tx.put(key, { price: 2 * price });
    }
    assert.equal(rows, keys.length);
    await tx.rollback();
  }
});

inDatabase("retries are limited, also when a body waits for another retry", async (db) => {
  let attempts = 0;
  const conflicting = (inner) => async (tx) => {
    attempts++;
    await inner?.();
    await tx.increment("n");
    await db.outside().increment("n");
  };
  const nested = () =>
    assert.rejects(db.outside().transaction(conflicting(), { retries: 1 }), CONFLICT);
  await assert.rejects(db.transaction(conflicting(nested), { retries: 2 }), CONFLICT);
  assert.equal(attempts, 3 + 3 * 2);
});

inDatabase("calls that are not awaited run in order, before the commit", async (db) => {
  const tx = await db.begin();
  const calls = Array.from({ length: 2000 }, () => tx.increment("n"));
  await tx.commit();
  assert.deepEqual(await Promise.all(calls), calls.map((_, i) => i + 1));
  assert.equal(await db.get("n"), 2000);
});

inDatabase("rollbackTo undoes the writes since a savepoint", async (db) => {
  await db.transaction(async (tx) => {
    await tx.put("a", 1);
    await tx.savepoint("first");
    await tx.put("b", 2);
    await tx.rollbackTo("first");
    await assert.rejects(tx.rollbackTo("other"), { code: "ASHLAR_NOT_FOUND" });
  });
  assert.deepEqual(await db.keys().all(), ["a"]);
});

inDatabase("a transaction reaches the keys of the database's sublevels", async (db) => {
  const sublevel = db.sublevel("outer").sublevel("inner");
  await db.transaction(async (tx) => {
    await tx.sublevel(["outer", "inner"]).put("a", "1");
    await tx.batch([{ type: "put", key: "b", value: "2", sublevel }]);
    await tx.batch().put("c", "3", { sublevel }).put("d", "4", { sublevel }).write();
    await tx.batch().del("d", { sublevel }).write();
  });
  assert.deepEqual(await sublevel.keys().all(), ["a", "b", "c"]);
  assert.equal(await db.count(), 3);
});

inDatabase("options are enforced", async (db) => {
  const invalid = { code: "ASHLAR_INVALID_ARGUMENT" };
  await assert.rejects(db.transaction((tx) => tx.put("a", 1), { readOnly: true }), invalid);
  await assert.rejects(db.begin({ isolation: "none" }), invalid);
  await assert.rejects(db.begin({ readonly: true }), invalid);
  await assert.rejects(db.transaction((tx) => sleep(50).then(() => tx.get("a")), { timeout: 1 }),
    { code: "LEVEL_ABORTED" });
});

inDatabase("closing the database rolls back, and the body's caller is told", async (db) => {
  await assert.rejects(db.transaction(async (tx) => {
    await tx.put("a", 1);
    await db.close();
  }), NOT_OPEN);
  await db.open();
  assert.equal(await db.has("a"), false);
});

inDatabase("a write that fails without having been awaited prevents the commit", async (db) => {
  await db.put("text", "no number");
  for (const [write, code] of [
    [(tx) => tx.increment("text"), "ASHLAR_INVALID_ARGUMENT"],
    [(tx) => tx.put("b", undefined), "LEVEL_INVALID_VALUE"],
    [(tx) => tx.batch().put("k".repeat(70000), 1).write(), "ASHLAR_TOO_LARGE"],
    [(tx) => tx.rollbackTo("unknown"), "ASHLAR_NOT_FOUND"],
  ]) {
    await assert.rejects(db.transaction(async (tx) => {
      tx.put("a", 1);
      write(tx).catch(() => {});
    }), { code });
    assert.equal(await db.get("a"), undefined);

    await db.transaction(async (tx) => {
      tx.increment("commits");
      await assert.rejects(write(tx), { code });
    });
  }
  assert.equal(await db.get("commits"), 4);
});

inDatabase("a transaction's sublevel cannot be written outside it", async (db) => {
  const [tx, other] = [await db.begin(), await db.begin()];
  const writes = [{ type: "put", key: "a", value: "1", sublevel: tx.sublevel("s") }];
  for (const target of [db, other]) {
    await assert.rejects(target.batch(writes), { code: "ASHLAR_INVALID_ARGUMENT" });
  }
  await tx.batch(writes);
  assert.deepEqual(await db.keys().all(), []);
});

inDatabase("an entry that expires is a conflict unless the scan was whole", async (db) => {
  const first = async (iterator) => {
    for await (const entry of iterator) return entry;
  };
  const reads = [
    [false, (tx) => tx.iterator({ lt: "i" }).all()],
    [false, (tx) => tx.find("hold", {}).all()],
    [true, (tx) => tx.iterator({ lt: "i", limit: 5 }).all()],
    [true, (tx) => first(tx.iterator({ lt: "i" }))],
    [true, (tx) => first(tx.find("hold", {}))],
    [true, (tx) => tx.entriesSync({ lt: "i" }).next()],
  ];
  await db.put("hold", {}, { ttl: 500 });
  const transactions = await Promise.all(reads.map(() => db.begin()));
  for (const [number, tx] of transactions.entries()) {
    await reads[number][1](tx);
    await tx.put("ticket", 1);
  }
  while (await db.has("hold")) await sleep(20);
  for (const [number, tx] of transactions.entries()) {
    await (reads[number][0] ? assert.rejects(tx.commit(), CONFLICT) : tx.commit());
  }
});
