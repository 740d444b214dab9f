// abstract-level's own suite, which is written for tape, on a database and on a sublevel.
"use strict";

const assert = require("node:assert/strict");
const fs = require("node:fs/promises");
const { test } = require("node:test");
const suite = require("abstract-level/test");
const tape = require("tape");
const { AshlarLevel } = require("../lib");
const { MODE, SMALL, keepFoldersInMemory, newFolder, startHolder } = require("./support");

// The suite creates about a thousand databases, and each creation waits for several syncs.
keepFoldersInMemory();

// The second half of the suite closes only its sublevels, which would leave 500 databases open.
class TrackedLevel extends AshlarLevel {
  #tested = this;
  #holder;

  // Not in the constructor, whose options the suite compares.
  async _open(options) {
    // A holder would create the database whose absence or presence these options test.
    if (MODE !== "exclusive" && options.createIfMissing && !options.errorIfExists) {
      this.#holder = await startHolder(this.location, SMALL);
    }
    return super._open({ ...SMALL, ...options, connect: MODE !== "exclusive" });
  }

  async _close() {
    await super._close();
    await this.#holder?.close();
  }

  sublevel(name, options) {
    const sublevel = super.sublevel(name, options);
    if (name === "test" && this.#tested === this) this.#tested = sublevel;
    return sublevel;
  }

  get isFinished() {
    return this.#tested.status === "closed";
  }
}

const NO_GATEWAY = { skip: MODE === "gateway" && "it would start a thousand clusters" };

test("abstract-level's suite passes", NO_GATEWAY, async (t) => {
  const harness = tape.createHarness();
  const databases = new Set();
  const names = new Map();
  const failures = [];
  const removals = [];
  let finishedBefore = [];
  let passed = 0;

  function remove(db) {
    databases.delete(db);
    // This only frees memory early. On a slow host a test may still reopen the database meanwhile.
    const removeFolder = () =>
      fs.rm(db.location, { recursive: true, force: true }).catch((error) => {
        if (error.code !== "ENOTEMPTY") throw error;
      });
    // The tests of hooks leave databases with a resource that refuses to close.
    removals.push(db.close().then(removeFolder, () => {}));
  }

  // Waits for one more test, because some tests end while their database is reopening.
  function removeFinished() {
    finishedBefore.filter((db) => db.isFinished).forEach(remove);
    finishedBefore = [...databases].filter((db) => db.isFinished);
  }

  harness.createStream({ objectMode: true }).on("data", (row) => {
    if (row.type === "test") names.set(row.id, row.name);
    if (row.type === "end") removeFinished();
    if (row.type !== "assert") return;
    if (row.ok) passed++;
    else failures.push({ test: names.get(row.test), actual: row.actual, at: row.at });
  });
  const finished = new Promise((resolve) => harness.onFinish(resolve));
  suite({
    test: harness,
    factory(options) {
      const db = new TrackedLevel(newFolder(), options);
      databases.add(db);
      return db;
    },
  });
  await finished;
  databases.forEach(remove);
  await Promise.all(removals);

  t.diagnostic(`${names.size} tests, ${passed} assertions`);
  assert.deepEqual(failures, []);
  assert.ok(passed > 5000, `only ${passed} assertions ran`);
});
