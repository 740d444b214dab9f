// The round trips, attempts and syncs of transactions and of lone updates.
"use strict";

const assert = require("node:assert/strict");
const { execFileSync } = require("node:child_process");
const fs = require("node:fs");
const path = require("node:path");
const { test } = require("node:test");
const { setTimeout: sleep } = require("node:timers/promises");
const { connect } = require("../lib");
const { MODE, newFolder, startGateway, startServerWith, withDatabase } = require("./support");

const LIKE = { $inc: { likes: 1 } };
const KEYS = Array.from({ length: 100 }, (_, n) => `d:${100 + n}`);
const WRITERS = 8;
const together = (write) => Promise.all(Array.from({ length: WRITERS }, write));

// The other side counts its replies, and can hold its syncs. A guest shares a server's folder.
function watched(name, body, { onGateway = true, durability = "process" } = {}) {
  if (MODE === "exclusive" || (MODE === "gateway" && !onGateway)) return;
  if (!process.env.ASHLAR_SERVER) return;
  test(name, async () => {
    const folder = newFolder();
    const [library, replies, delay] = [".so", ".replies", ".delay"].map((end) => folder + end);
    execFileSync("cc", ["-shared", "-fPIC", "-o", library, "count_replies.c", "slow_disk.c",
      "-ldl"], { cwd: path.resolve(__dirname, "../../../tests/server") });
    const variables = { LD_PRELOAD: library, ASHLAR_REPLIES: replies, ASHLAR_DISK_DELAY: delay };
    const server = await (MODE === "gateway" ? startGateway(folder, variables)
      : startServerWith(variables, folder, "--durability", durability));
    const open = () => connect(MODE === "guest" ? folder : server.location,
      { valueEncoding: "json", durability });
    const trips = async (call) => {
      const before = fs.statSync(replies).size;
      await call();
      return fs.statSync(replies).size - before;
    };
    const db = await open();
    try {
      await db.createIndex("likes", { prefix: "d:", fields: ["likes"] });
      // The first transaction learns what the other side can do.
      await db.transaction((tx) =>
        tx.batch(KEYS.map((key) => ({ type: "put", key, value: { likes: 0 } }))));
      await body(db, trips, { open, delay });
    } finally {
      fs.rmSync(delay, { force: true });
      await db.close();
      await server.close();
    }
  });
}

watched("writes travel with the commit", async (db, trips) => {
  assert.equal(await trips(() => db.transaction(async (tx) => {
    await tx.get(KEYS[0]);
    await tx.put("put", 1);
    await tx.add("added:", 1);
    await tx.del(KEYS[0]);
    await tx.batch([{ type: "put", key: "batch", value: 1 }]);
    await tx.savepoint("here");
    await tx.put("undone", 1);
    await tx.rollbackTo("here");
  })), 2);
  assert.deepEqual(await db.getMany(["put", KEYS[0], "batch", "undone"]),
    [1, undefined, 1, undefined]);
});

watched("a document that was read is updated without a trip", async (db, trips) => {
  for (const read of [(tx) => tx.get(KEYS[0]), (tx) => tx.getMany(KEYS.slice(0, 23)),
    (tx) => tx.find("d:", "likes > 0").all(), (tx) => tx.iterator({ gte: "d:", limit: 9 }).all()]) {
    assert.equal(await trips(() => db.transaction(async (tx) => {
      await read(tx);
      assert.equal(await tx.update(KEYS[0], LIKE), true);
    })), 2, String(read));
  }
  assert.deepEqual(await db.get(KEYS[0]), { likes: 4 });
});

watched("a hundred rows take at most two trips", async (db, trips) => {
  const scan = async (tx) => {
    for (const rows of [() => tx.iterator(), () => tx.keys({ reverse: true }),
      () => tx.find("d:", "likes = 0")]) {
      const keys = [];
      const count = await trips(async () => {
        for await (const row of rows()) keys.push(row);
      });
      assert.ok(keys.length === 100 && count <= 2, `${rows}: ${keys.length} rows, ${count} trips`);
    }
  };
  await db.transaction(scan);
  const byHand = await db.begin();
  await scan(byHand);
  await byHand.commit();
});

watched("a lone update takes one trip", async (db, trips) => {
  for (const [call, result] of [
    [() => db.update(KEYS[0], LIKE), true], [() => db.update("none", LIKE), false],
    [() => db.insert("k", 1), true], [() => db.insert("k", 2), false],
    [() => db.compareAndSet("k", 1, 2), true], [() => db.compareAndSet("k", 2, undefined), true],
  ]) {
    assert.equal(await trips(async () => assert.equal(await call(), result)), 1, String(call));
  }
  assert.deepEqual(await db.getMany([KEYS[0], "k"]), [{ likes: 1 }, undefined]);
});

// A gateway checks an index's limits at the commit.
watched("a queued write that fails gives its error at its call", async (db) => {
  const excess = { likes: Array.from({ length: 10_001 }, (_, n) => n) };
  for (const throws of [false, true]) {
    assert.equal(await db.transaction(async (tx) => {
      await tx.increment("commits");
      const code = await tx.put("d:excess", excess).catch((error) => error.code);
      if (code === undefined && throws) throw new Error("the write seems to have succeeded");
      return code;
    }), "ASHLAR_TOO_LARGE");
  }
  assert.deepEqual(await db.getMany(["commits", "d:excess"]), [2, undefined]);
}, { onGateway: false });

// Each round holds the disk for longer, until the writers of one have all arrived meanwhile.
watched("updates of one key share a sync, and wait for it", async (db, _, { open, delay }) => {
  const handles = await together(open);
  let likes = 0;
  for (const write of [(handle) => handle.update(KEYS[0], LIKE),
    (handle) => handle.transaction((tx) => tx.update(KEYS[0], LIKE), { retries: 0 })]) {
    let syncs = WRITERS;
    for (let round = 0; round < 10 && syncs > WRITERS / 2; round++) {
      const before = (await db.statistics()).log_syncs;
      fs.writeFileSync(delay, "1000000000 /");
      const writes = handles.map(write);
      assert.equal(await Promise.race([...writes, sleep(20 << round, "held")]), "held");
      fs.rmSync(delay);
      await Promise.all(writes);
      assert.deepEqual(await db.get(KEYS[0]), { likes: likes += WRITERS });
      syncs = (await db.statistics()).log_syncs - before;
    }
    assert.ok(syncs <= WRITERS / 2, `${write}: ${syncs} syncs`);
  }
  await Promise.all(handles.map((handle) => handle.close()));
}, { onGateway: false, durability: "disk" });

test("a hot key conflicts only if it is read, or updated by hand", withDatabase(async (db) => {
  const attemptsOf = async (body) => {
    let attempts = 0;
    const { promise: updated, resolve: hasUpdated } = Promise.withResolvers();
    const intruded = updated.then(() => db.update("hot", LIKE));
    await db.transaction(async (tx) => {
      attempts++;
      await body(tx);
      hasUpdated();
      await intruded;
    });
    return attempts;
  };
  await db.put("hot", { likes: 0 });
  assert.equal(await attemptsOf((tx) => tx.update("hot", LIKE)), MODE === "gateway" ? 2 : 1);
  assert.equal(await attemptsOf((tx) => tx.update("hot", LIKE).then(() => tx.get("hot"))), 2);
  const byHand = await db.begin();
  await byHand.update("hot", LIKE);
  await db.update("hot", LIKE);
  await assert.rejects(byHand.commit(), { code: "ASHLAR_CONFLICT" });
  assert.deepEqual(await db.get("hot"), { likes: 5 });
}, { valueEncoding: "json" }));

test("a loop that stops conflicts only on the rows that it has used", withDatabase(async (db) => {
  await db.batch(KEYS.map((key) => ({ type: "put", key, value: { likes: 0 } })));
  const outcomes = [];
  for (const changed of [KEYS[4], KEYS[50]]) {
    const tx = await db.begin();
    for await (const key of tx.keys()) if (key === KEYS[4]) break;
    await tx.put("ticket", 1);
    await db.update(changed, LIKE);
    outcomes.push(await tx.commit().catch((error) => error.code));
  }
  assert.deepEqual(outcomes, ["ASHLAR_CONFLICT", undefined]);
}, { valueEncoding: "json" }));
