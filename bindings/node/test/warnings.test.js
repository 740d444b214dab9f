// The warnings and errors about writes that go astray.
"use strict";

const assert = require("node:assert/strict");
const fs = require("node:fs");
const { test } = require("node:test");
const { setImmediate: nextTurn } = require("node:timers/promises");
const { open } = require("../lib");
const { SMALL, newFolder, runScript, withDatabase } = require("./support");

async function assertWarnings(patterns, action) {
  const messages = [];
  const collect = ({ code, message }) => code?.startsWith("ASHLAR") && messages.push(message);
  process.on("warning", collect);
  await action();
  await nextTurn();
  process.off("warning", collect);
  assert.equal(messages.length, patterns.length, messages.join("\n"));
  patterns.forEach((pattern, i) => assert.match(messages[i], pattern));
}

test("a body that writes past its unused transaction warns once", async () => {
  for (const write of [(db) => db.put("k", "1"), (db) => db.putSync("k", "1"), (db) => db.clear(),
    (db) => db.sublevel("s").batch([{ type: "del", key: "k" }]), (db) => db.deleteWhere("", {})]) {
    await assertWarnings([/never used/], withDatabase(async (db) => {
      for (let i = 0; i < 2; i++) await db.transaction(() => db.get("k").then(() => write(db)));
    }));
  }
});

test("ordering by a number that is stored as text warns once", () =>
  assertWarnings([/toJSON\(\) of Decimal/], withDatabase(async (db) => {
    class Decimal {
      toJSON = () => "20.5";
    }
    await db.countWhere("", { at: { $gt: new Date() }, n: { $lt: 5n }, code: { $gt: "20" } });
    for (let i = 0; i < 2; i++) await db.countWhere("", { price: { $gt: new Decimal() } });
    await db.put("a", '{"price":100.00}');
    assert.equal(await db.countWhere("", { price: { $gt: JSON.rawJSON("20.0") } }), 1);
  })));

test("committing an unused begin() after a write warns", () =>
  assertWarnings([/never used/], withDatabase(async (db) => {
    const tx = await db.begin();
    await db.increment("n");
    await tx.commit();
  })));

test("correct use does not warn", () => assertWarnings([], withDatabase(async (db) => {
  await db.transaction((tx) => db.put("audit", "1").then(() => tx.get("k")));
  const { promise: started, resolve: start } = Promise.withResolvers();
  const concurrentWrite = started.then(() => db.put("k", "1"));
  await db.transaction(async () => {
    start();
    await concurrentWrite;
  });
  const [undone, reading] = [await db.begin(), await db.begin()];
  await undone.put("k", await reading.get("k"));
  await undone.rollback();
})));

test("an abandoned transaction warns when it is old and at close()", async (t) => {
  const realTimeout = setTimeout;
  t.mock.method(globalThis, "setTimeout", (callback, _, ...args) => {
    callback(...args);
    return realTimeout(() => {});
  });
  await assertWarnings([/held writes for 10 s/, /was closed .* discarded/],
    withDatabase(async (db) => (await db.begin()).put("k", "1")));
});

test("the end of the program warns of uncommitted writes", () => {
  async function main(ashlar, folder, options, ending) {
    const tx = await (await ashlar.open(folder, options)).begin();
    await tx.put("k", "1");
    if (ending === "exit") process.exit();
    if (ending === "commit") await tx.commit();
  }
  for (const ending of ["return", "exit", "commit"]) {
    const { stderr } = runScript(main, newFolder(), SMALL, ending);
    assert.match(stderr, ending === "commit" ? /^$/ : /ASHLAR_TRANSACTION.* discarded/);
  }
});

test("a URL is refused, an address warns, and existing databases open", async (t) => {
  const [previous, folder, url] = [process.cwd(), newFolder(), "redis://127.0.0.1:6479"];
  fs.mkdirSync(folder);
  process.chdir(folder);
  t.after(() => process.chdir(previous));
  const touch = async (location) => (await open(location, SMALL)).close();
  for (const location of [url, new URL(url)]) await assert.rejects(touch(location), /Redis client/);
  assert.deepEqual(fs.readdirSync("."), []);
  await assertWarnings([/in-memory/, /Redis client/], async () => {
    for (const location of [":memory:", ":memory:", "127.0.0.1:6479", `./${url}`, url]) {
      await touch(location);
    }
  });
});
