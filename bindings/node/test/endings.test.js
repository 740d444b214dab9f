// Closing, worker threads and process exit, with calls and handles still open.
"use strict";

const assert = require("node:assert/strict");
const { spawnSync } = require("node:child_process");
const { once } = require("node:events");
const fs = require("node:fs");
const { test } = require("node:test");
const { Worker } = require("node:worker_threads");
const { open } = require("../lib");
const { MODE, SMALL, newFolder, runScript, scriptOf, withDatabase, withTarget } =
  require("./support");
const { RIGHT_CALLS } = require("./right_calls");

const NOT_OPEN = { code: "LEVEL_DATABASE_NOT_OPEN" };

test("every method fails after close()", withDatabase(async (db) => {
  await db.close();
  const argumentsOf = { ...RIGHT_CALLS, findPage: ["", "", { limit: 1 }] };
  const methods = ["get", "getSync", "put", "iterator", "snapshot",
    ...Object.keys(db.supports.additionalMethods)];
  assert.ok(methods.includes("createIndex") && methods.includes("putSync"));
  for (const name of methods) {
    await assert.rejects(async () => db[name](...argumentsOf[name]), NOT_OPEN, name);
  }
}));

test("handles fail after close(), also once the database is reopened", withDatabase(async (db) => {
  await Promise.all(Array.from({ length: 100 }, (_, i) => db.put(i, "{}")));
  const iterators = [db.iterator(), db.find(""), db.entriesSync()];
  const [snapshot, tx, batch] = [db.snapshot(), await db.begin(), db.batch()];
  iterators.push(tx.iterator(), tx.find(""), tx.entriesSync());
  for (const iterator of iterators) await iterator.next();
  await db.close();
  await db.open();
  for (const iterator of iterators) {
    await assert.rejects(async () => iterator.next(), { code: "LEVEL_ITERATOR_NOT_OPEN" });
  }
  await assert.rejects(db.countWhere("", "", { snapshot }), { code: "LEVEL_SNAPSHOT_NOT_OPEN" });
  await assert.rejects(tx.commit(), NOT_OPEN);
  assert.throws(() => batch.put("a", "1"), { code: "LEVEL_BATCH_NOT_OPEN" });
}));

test("close() waits for pending calls", withDatabase(async (db) => {
  const tx = await db.begin();
  const calls = Array.from({ length: 3000 }, (_, i) => (i % 2 ? db.get(i) : db.put(i, "{}")));
  calls.push(db.countWhere(""), db.flush(), db.find("").all(), tx.put("a", "1"), tx.commit());
  await Promise.all([db.close(), ...calls]);
  await db.open();
  assert.equal(await db.count(), 1501);
}));

test("close() beside begin() leaves no transaction behind", withDatabase(async (db) => {
  const [begun] = await Promise.allSettled([db.begin(), db.close()]);
  await assert.rejects(begun.value.get("a"), NOT_OPEN);
}));

test("close() reports a removed folder, and can be repeated", async () => {
  const db = await open(newFolder(), { ...SMALL, connect: MODE !== "exclusive" });
  await db.put("a", "1");
  fs.rmSync(db.location, { recursive: true });
  await assert.rejects(db.close(), { code: "LEVEL_DATABASE_NOT_CLOSED" });
  await assert.rejects(db.get("a"), /closed/);
});

// Runs in a child process or a worker. It leaves every kind of handle open, then ends as told.
async function leaveHandlesOpen(ashlar, folder, options, ending) {
  const db = await ashlar.open(folder, { ...options, valueEncoding: "json" });
  await Promise.all(Array.from({ length: 3000 }, (_, n) => db.put(`key:${n}`, { n })));
  const tx = await db.begin();
  await tx.put("uncommitted", 1);
  db.snapshot();
  // A waiting feed keeps the program running.
  const feeds = [db.changes(), db.changes({ prefix: "idle" })];
  if (ending !== "return") feeds.forEach((feed) => feed.next());
  for (const iterator of [db.iterator(), db.entriesSync(), tx.find("key:", "", { sort: "-n" })]) {
    await iterator.next();
  }
  await db.createIndex("by_n", { fields: "n", collation: "en", wait: false });
  for (let n = 0; n < 2000; n++) [db.put(`more:${n}`, { n }), db.get("key:1"), tx.get("key:1")];
  db.find("key:", "n > 5").all();
  if (ending === "exit") process.exit(7);
  if (ending === "throw") throw new Error("thrown on purpose");
  if (ending !== "terminate") return;
  require("node:worker_threads").parentPort.postMessage("busy");
  for (;;) await Promise.all([db.put("more:0", { n: 0 }), db.keys().all(), db.getSync("key:1")]);
}

async function assertIntact(...target) {
  const db = await open(...target);
  assert.deepEqual([await db.count("key:"), await db.has("uncommitted")], [3000, false]);
  assert.deepEqual((await db.verify()).problems, []);
  await db.close();
}

for (const [ending, status] of Object.entries({ return: 0, exit: 7, throw: 1 })) {
  test(`a process with open handles ends cleanly by ${ending}`,
    withTarget(async (...target) => {
      const child = runScript(leaveHandlesOpen, ...target, ending);
      assert.deepEqual([child.signal, child.status], [null, status], child.stderr);
      await assertIntact(...target);
    }));
}

for (const [ending, status] of Object.entries({ return: 0, exit: 7, throw: 1, terminate: 1 })) {
  test(`a worker with open handles releases the database by ${ending}`,
    withTarget(async (...target) => {
      const worker = new Worker(scriptOf(leaveHandlesOpen, ...target, ending), { eval: true });
      const errors = [];
      worker.on("message", () => worker.terminate());
      worker.on("error", (error) => errors.push(error.message));
      assert.equal(await new Promise((resolve) => worker.on("exit", resolve)), status);
      assert.deepEqual(errors, ending === "throw" ? ["thrown on purpose"] : []);
      await assertIntact(...target);
    }));
}

test("a process exits cleanly while only its worker has loaded the addon", async () => {
  const folder = newFolder();
  const script = scriptOf(leaveHandlesOpen, folder, SMALL, "terminate");
  const start = `new (require("node:worker_threads").Worker)(process.argv[1], { eval: true })
    .on("message", () => process.exit(7))`;
  const child = spawnSync(process.execPath, ["-e", start, script]);
  assert.deepEqual([child.signal, child.status], [null, 7], String(child.stderr));
  await assertIntact(folder, SMALL);
});

test("workers read beside the writer and write their own databases", withDatabase(async (db) => {
  await db.put("shared", "value");
  async function copy(ashlar, from, to, options) {
    const source = await ashlar.open(from, { ...options, readOnly: true });
    const target = await ashlar.open(to, options);
    const put = (_, i) => target.put(i, source.getSync("shared"));
    await Promise.all(Array.from({ length: 500 }, put));
    require("node:worker_threads").parentPort.postMessage(await target.values().all());
  }
  await Promise.all(Array.from({ length: 3 }, async () => {
    const options = { ...SMALL, connect: MODE !== "exclusive" };
    const worker = new Worker(scriptOf(copy, db.location, newFolder(), options), { eval: true });
    const [[values]] = await Promise.all([once(worker, "message"), once(worker, "exit")]);
    assert.deepEqual(values, new Array(500).fill("value"));
  }));
}));
