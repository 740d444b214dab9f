// Calls on the database in a transaction's body, and nested transactions.
"use strict";

const assert = require("node:assert/strict");
const { test } = require("node:test");
const { setImmediate: nextTurn, setTimeout: sleep } = require("node:timers/promises");
const { memory } = require("../lib");
const { RIGHT_CALLS, WHERE } = require("./right_calls");
const { withDatabase } = require("./support");

const inDatabase = (name, body) => test(name, withDatabase(body, { valueEncoding: "json" }));
const keysOf = (db) => db.keys().all();
// Runs the body in a transaction that then fails.
const undone = (db, body, options) => assert.rejects(db.transaction(async (tx) => {
  await body(tx);
  throw new Error("undo");
}, options), /undo/);

inDatabase("every call on the database joins, or is refused if a transaction lacks it", async (db) => {
  await db.batch().put("u:1", WHERE).put("n", 5).write();
  const before = await db.iterator().all();
  for (const [name, right] of Object.entries(RIGHT_CALLS)) {
    if (["open", "begin", "outside", "transaction", "sublevel"].includes(name)) continue;
    const outcomes = [];
    for (const usesDatabase of [false, true]) {
      await undone(db, async (tx) => {
        const args = name === "findPage" ? [...right, { limit: 5 }] : right;
        if (!(name in tx) || name === "snapshot") {
          return assert.rejects(async () => db[name](...args), /db\.outside\(\)/);
        }
        await tx.put("u:3", WHERE);
        let result = await (usesDatabase ? db : tx)[name](...args);
        if (result?.next) result = await Array.fromAsync(result);
        outcomes.push([["add", "explain"].includes(name) || (result?.entries ?? result), await tx.values().all()]);
      });
    }
    assert.deepEqual(outcomes[1], outcomes[0], name);
    assert.deepEqual(await db.iterator().all(), before, name);
  }
  assert.equal(await db.ttl("u:1"), Infinity);
});

inDatabase("sublevels, batches and iterators join", async (db) => {
  const [old, batch] = [db.sublevel("old"), db.batch().put("a", 1)];
  let iterator;
  await undone(db, async (tx) => {
    await Promise.all([old.put("k", "1"), db.sublevel("new").sublevel("inner").put("k", "1"), batch.write(),
      old.batch().put("j", "1").write(), db.batch([{ type: "put", key: "k", value: "1", sublevel: tx.sublevel("t") }])]);
    assert.deepEqual(await keysOf(old), ["j", "k"]);
    assert.equal(await tx.count(), 5);
    iterator = db.keys();
  });
  assert.deepEqual(await keysOf(db), []);
  await assert.rejects(iterator.next(), { code: "LEVEL_ITERATOR_NOT_OPEN" });
});

inDatabase("a charge is made once, and a joined read conflicts", async (db) => {
  let attempts = 0;
  await db.transaction(async () => {
    await db.put("order", await db.get("price") ?? 0);
    await db.increment("credit", -5);
    await db.transaction(() => db.increment("credit", -5));
    if (attempts++ === 0) await db.outside().put("price", 7);
  });
  assert.deepEqual([attempts, await db.getMany(["credit", "order"])], [2, [-10, 7]]);
});

inDatabase("a nested transaction is a savepoint", async (db) => {
  await db.transaction(async (outer) => {
    await db.put("a", 1);
    await undone(db, async (inner) => {
      await Promise.all([inner.put("b", 1), outer.put("c", 1), db.del("a")]);
      await db.transaction(() => db.put("d", 1));
      await assert.rejects(outer.commit(), /around it/);
    });
    assert.equal(await db.transaction(async (inner) => {
      await inner.put("e", 1);
      await inner.rollback();
      await db.put("f", 1);
      return "result";
    }), "result");
    await outer.savepoint("s");
    await db.transaction(async (inner) => {
      await assert.rejects(inner.rollbackTo("s"), { code: "ASHLAR_NOT_FOUND" });
      await inner.put("g", 1);
      await inner.savepoint("s");
      await inner.commit();
    });
    assert.deepEqual([await keysOf(db), await keysOf(db.outside())], [["a", "f", "g"], []]);
    await outer.rollbackTo("s");
  });
  assert.deepEqual(await keysOf(db), ["a", "f"]);
});

inDatabase("concurrent nested transactions undo only their own writes", async (db) => {
  await db.transaction(async (tx) => {
    const results = await Promise.allSettled(Array.from({ length: 30 }, async (_, n) => {
      if (n % 3 === 0) return sleep(n / 3).then(() => (n % 2 ? db : tx).put(`direct:${n}`, 1));
      return db.transaction(async () => {
        const sum = await db.get("sum") ?? 0;
        await Promise.all([sleep(1), db.transaction(() => db.put(`nested:${n}`, 1)), db.put("sum", sum + 1)]);
        if (n % 3 === 2) throw new Error("undo");
      });
    }));
    assert.equal(results.filter(({ reason }) => reason).length, 10);
  });
  assert.deepEqual([await db.get("sum"), await db.count("direct:"), await db.count("nested:")], [10, 10, 10]);
});

inDatabase("the other branches of a failed Promise.all are rolled back", async (db) => {
  const debit = async (key) => db.put(key, await db.get(key) ?? 1);
  await assert.rejects(db.transaction(() => Promise.all([debit("a"),
    db.transaction(() => sleep(20).then(() => debit("b"))), Promise.reject(new Error("undo"))])), /undo/);
  await sleep(40);
  assert.deepEqual(await keysOf(db), []);
});

inDatabase("joined calls that were not awaited are committed whole, or not at all", async (db) => {
  await db.transaction(() => ["a", "b"].forEach(async (key) => db.put(key, await db.get(key) ?? 1)));
  await assert.rejects(db.transaction(() => {
    db.put("c", 1);
    db.sublevel("s").put("d", "1", { expiresIn: 5 }).catch(() => {});
  }), /expiresIn/);
  assert.deepEqual(await keysOf(db), ["a", "b"]);
});

inDatabase("other requests, handles and databases stay apart", async (db) => {
  await using other = await memory();
  const { promise: started, resolve: start } = Promise.withResolvers();
  const request = started.then(() => db.put("request", 1));
  const handle = await db.begin();
  await db.put("beside", 1);
  await undone(db, async () => {
    start();
    await Promise.all([request, handle.put("handle", 1), other.put("other", "1")]);
    const begun = await db.begin();
    await begun.put("begun", 1);
    await begun.commit();
    await other.transaction(() => Promise.all([db.put("lost", 1), other.put("own", "1")]));
  });
  await handle.commit();
  assert.deepEqual([await keysOf(db), await keysOf(other)],
    [["begun", "beside", "handle", "request"], ["other", "own"]]);
});

inDatabase("a sublevel that is still opening keeps its callers apart", async (db) => {
  let sublevel;
  const { promise: created, resolve } = Promise.withResolvers();
  const request = created.then(() => sublevel.put("request", "1"));
  await undone(db, () => {
    resolve();
    sublevel = db.sublevel("s");
    return Promise.all([request, sublevel.put("lost", "1")]);
  });
  assert.deepEqual(await keysOf(db), ["!s!request"]);
});

inDatabase("a callback that outlives the body is outside, and follows the commit", async (db) => {
  const late = [];
  await db.transaction(async () => {
    await db.put("n", await db.get("n") ?? 1);
    late.push(nextTurn().then(() => db.increment("n")));
  });
  await undone(db, () => late.push(nextTurn().then(() => db.put("late", 1))));
  await db.transaction(async (tx) => {
    await tx.rollback();
    await db.put("log", 1);
  });
  await Promise.all(late);
  assert.deepEqual([late.length, await db.iterator().all()], [2, [["late", 1], ["log", 1], ["n", 2]]]);
});

inDatabase("a nested body cannot write once the transaction around it has ended", async (db) => {
  await db.transaction((outer) => assert.rejects(db.transaction(async () => {
    await outer.rollback();
    await db.put("a", 1);
  }), { code: "LEVEL_DATABASE_NOT_OPEN" }));
  assert.deepEqual(await keysOf(db), []);
});

inDatabase("outside() never joins", async (db) => {
  const outside = db.outside();
  const audit = outside.sublevel("audit");
  await undone(db, async () => {
    await db.put("lost", 1);
    await Promise.all([outside.put("a", 1), audit.put("b", "1"), outside.batch().put("c", 1).write(),
      audit.sublevel("inner").put("d", "1"), outside.transaction(() => db.put("e", 1))]);
    await undone(outside, () => db.put("lost too", 1));
    await outside.createIndex("i", { prefix: "u:", fields: "age" });
    assert.deepEqual([outside.getSync("lost"), await keysOf(audit)], [undefined, ["!inner!d", "b"]]);
  });
  assert.deepEqual(await keysOf(db), ["!audit!!inner!d", "!audit!b", "a", "c", "e"]);
});

inDatabase("joined writes run hooks, and emit events after the commit", async (db) => {
  const events = [];
  db.on("write", (operations) => events.push(...operations.map(({ key }) => key)));
  db.hooks.prewrite.add(({ key }, batch) => batch.add({ type: "put", key: `${key}:copy`, value: 1 }));
  await undone(db, () => db.put("lost", 1));
  await db.transaction(async (tx) => {
    await undone(db, () => db.put("lost", 1));
    await db.transaction(() => db.put("a", 1));
    await tx.savepoint("s");
    await db.put("lost", 1);
    await tx.rollbackTo("s");
    assert.deepEqual(events, []);
  });
  assert.deepEqual([events, await keysOf(db)], [["a", "a:copy"], ["a", "a:copy"]]);
});

inDatabase("a nested transaction's options hold, or are refused", async (db) => {
  const write = () => db.put("a", 1);
  await db.transaction(async () => {
    await assert.rejects(db.transaction(write, { readOnly: true }), /read-only/);
    await assert.rejects(db.transaction(() => sleep(20).then(write), { timeout: 1 }), { code: "LEVEL_ABORTED" });
    await assert.rejects(db.transaction(write, { isolation: "serializable" }), /cannot be nested/);
  }, { isolation: "snapshot" });
  assert.equal(await db.transaction(() => db.transaction(() => db.count()), { readOnly: true }), 0);
});

inDatabase("a nested body that waits for a call behind it does not hang", async (db) => {
  const realTimeout = setTimeout;
  await db.transaction(async () => {
    const { promise: entered, resolve: enter } = Promise.withResolvers();
    const behind = entered.then(() => {
      assert.throws(() => db.getSync("a"), { code: "ASHLAR_BUSY" });
      const timers = test.mock.method(globalThis, "setTimeout", (callback) => realTimeout(callback, 10));
      const read = db.get("a");
      timers.mock.restore();
      return read;
    });
    await assert.rejects(db.transaction(() => {
      enter();
      return behind;
    }), /idle nested transaction/);
  });
});
