// The reference names every public method.
"use strict";

const assert = require("node:assert/strict");
const fs = require("node:fs");
const path = require("node:path");
const { test } = require("node:test");
const { AbstractLevel } = require("abstract-level");
const ashlar = require("../lib");
const { ChangeFeed } = require("../lib/feed");
const { Store } = require("../lib/store");
const { Transaction } = require("../lib/transaction");

const PAGE = fs.readFileSync(path.resolve(__dirname, "../../../docs/reference/NODE.md"), "utf8");
const CALLS = PAGE.match(/```text\n.*?```/gs).join("\n").match(/[\w.]+\(.*?\)/g);
// For `for await`, and for implementers of abstract-level.
const PROTOCOL = ["constructor", "next", "return", "keyEncoding", "valueEncoding", "prefixKey",
  "defer", "deferAsync", "attachResource", "detachResource", "emit"];

// Includes inherited methods, up to but not including those of `base`.
function methods(receiver, type, base = Function.prototype) {
  if (type === base) return [];
  return Object.entries(Object.getOwnPropertyDescriptors(type.prototype))
    .filter(([name, { value }]) =>
      typeof value === "function" && !name.startsWith("_") && !PROTOCOL.includes(name))
    .map(([name]) => `${receiver}.${name}`)
    .concat(methods(receiver, Object.getPrototypeOf(type), base));
}

test("the reference names exactly the public methods", () => {
  const names = new Set([...Object.keys(ashlar),
    ...methods("db", ashlar.AshlarLevel, Object.getPrototypeOf(AbstractLevel)),
    ...methods("tx", Transaction).filter((name) => !(name.split(".")[1] in Store.prototype)),
    ...methods("feed", ChangeFeed)]);
  assert.deepEqual(CALLS.map((call) => call.split("(")[0]).sort(), [...names].sort());
});
