// The warnings and errors about paths that are meant as something else.
"use strict";

const assert = require("node:assert/strict");
const fs = require("node:fs");
const { test } = require("node:test");
const { setImmediate: nextTurn } = require("node:timers/promises");
const { open } = require("../lib");
const { SMALL, newFolder } = require("./support");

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
