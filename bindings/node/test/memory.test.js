// memory(). The cases of tests/calls run every call on it.
"use strict";

const assert = require("node:assert/strict");
const { randomBytes } = require("node:crypto");
const { test } = require("node:test");
const { AshlarLevel, memory } = require("../lib");

test("each database in memory is new, and ends when it is closed", async () => {
  const [db, other] = [await memory({ valueEncoding: "json" }), await memory()];
  assert.ok(db instanceof AshlarLevel);
  assert.deepEqual([db.supports.permanence, db.sublevel("s").supports.permanence], [false, false]);
  await db.sublevel("users", { valueEncoding: "json" }).put("1", { age: 30 });
  assert.deepEqual(await db.values().all(), [{ age: 30 }]);
  assert.deepEqual(await other.keys().all(), []);
  await Promise.all([db.close(), other.close()]);
  await assert.rejects(db.open(), ({ cause }) => /ends when it is closed/.test(cause.message));
});

test("the size limit stops writes but not deletions", async () => {
  const db = await memory({ sizeLimit: 4 * 2 ** 20, valueEncoding: "buffer" });
  await assert.rejects(async () => {
    for (let i = 0; i < 1000; i++) await db.put(`k:${i}`, randomBytes(10000));
  }, { code: "ASHLAR_NO_SPACE", message: /size limit of 4194304 bytes/ });
  assert.equal((await db.get("k:0")).length, 10000);
  await db.clear();
  await db.put("again", randomBytes(1));
  assert.deepEqual(await db.keys().all(), ["again"]);
  await db.close();
});

test("wrong options are refused", async () => {
  for (const options of ["folder", { sizeLimit: 1 }, { sizeLimit: "8MB" }, { memoryBudget: 1 },
    { readOnly: true }]) {
    await assert.rejects(memory(options), { code: "ASHLAR_INVALID_ARGUMENT" });
  }
  await assert.rejects(memory({ valueEncoding: "unknown" }), { code: "LEVEL_ENCODING_NOT_FOUND" });
});
