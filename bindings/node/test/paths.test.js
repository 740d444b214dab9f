// The errors about paths that are meant as something else.
"use strict";

const assert = require("node:assert/strict");
const fs = require("node:fs");
const { test } = require("node:test");
const { open } = require("../lib");
const { SMALL, newFolder } = require("./support");

test("a URL or an address is refused, and existing databases open", async (t) => {
  const [previous, folder, url] = [process.cwd(), newFolder(), "redis://127.0.0.1:6479"];
  fs.mkdirSync(folder);
  process.chdir(folder);
  t.after(() => process.chdir(previous));
  const touch = async (location) => (await open(location, SMALL)).close();
  for (const location of [url, new URL(url)]) await assert.rejects(touch(location), /Redis client/);
  await assert.rejects(touch(":memory:"), /in-memory/);
  await assert.rejects(touch("127.0.0.1:6479"), /Redis client/);
  assert.deepEqual(fs.readdirSync("."), []);
  for (const location of ["./:memory:", ":memory:", `./${url}`, url]) await touch(location);
});
