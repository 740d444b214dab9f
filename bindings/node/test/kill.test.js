// ASHLAR_CYCLES is the number of kills.
"use strict";

const assert = require("node:assert/strict");
const { spawn } = require("node:child_process");
const { once } = require("node:events");
const { createInterface } = require("node:readline");
const { test } = require("node:test");
const { open } = require("../lib");
const { scriptOf, withTarget } = require("./support");

// Runs in the child. Each writer counts up in its own keys, and prints what was acknowledged.
async function writeForEver(ashlar, folder, options) {
  const db = await ashlar.open(folder, { ...options, valueEncoding: "json" });
  const pair = (name, n) =>
    ["", ":copy"].map((end) => ({ type: "put", key: name + end, value: n }));
  const writers = {
    put: (n) => db.put("put", n),
    putSync: (n) => db.get("put").then(() => db.putSync("putSync", n)),
    increment: () => db.increment("increment"),
    modify: (n) => (n === 1 ? db.put("modify", n) : db.modify("modify", (old) => old + 1)),
    batch: (n) => db.batch([...pair("batch", n), { type: "put", key: n, value: "x".repeat(5000) }]),
    transaction: (n) => db.transaction(async (tx) => {
      for (const { key } of pair("transaction")) await tx.put(key, n);
    }),
  };
  await Promise.all(Object.entries(writers).map(async ([name, write]) => {
    for (let n = (await db.get(name) ?? 0) + 1; ; n++) {
      await write(n);
      console.log(name, n);
    }
  }));
}

async function killWriters(folder, settings) {
  for (let cycle = 0; cycle < Number(process.env.ASHLAR_CYCLES ?? 4); cycle++) {
    const options = { ...settings, durability: cycle % 2 ? "disk" : "process" };
    const child = spawn(process.execPath, ["-e", scriptOf(writeForEver, folder, options)],
      { stdio: ["ignore", "pipe", "inherit"] });
    const exited = once(child, "exit");
    const acknowledged = new Map();
    let lines = 20 + Math.floor(Math.random() * 500);
    for await (const line of createInterface({ input: child.stdout })) {
      acknowledged.set(...line.split(" "));
      if (--lines === 0) child.kill("SIGKILL");
    }
    assert.deepEqual(await exited, [null, "SIGKILL"]);

    const db = await open(folder, { ...settings, valueEncoding: "json" });
    for (const [name, n] of acknowledged) assert.ok(db.getSync(name) >= Number(n), `${name} ${n}`);
    for (const name of ["batch", "transaction"]) {
      assert.equal(...await db.getMany([name, `${name}:copy`]));
    }
    await db.close();
  }
}

test("acknowledged writes survive kill -9, and atomic ones stay whole", withTarget(killWriters));
