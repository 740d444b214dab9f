// Compares the Node binding with lmdb and classic-level, synchronous with synchronous calls and
// asynchronous with asynchronous ones.
//
//   ASHLAR_NODE_ADDON=build/dev/bindings/node/ashlar.node node bindings/node/bench.mjs --entries N
//
// Keys are strings of 16 bytes, and values 100 raw bytes. Writes survive the end of the process but
// not a power loss. Each database runs in a process of its own, in a folder under TMPDIR.
import { execFileSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import fs from "node:fs";
import { createRequire } from "node:module";
import os from "node:os";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";

const require = createRequire(import.meta.url);
const SCRIPT = fileURLToPath(import.meta.url);
const VALUE_BYTES = 100;
const IN_FLIGHT = 1000;
// Gets and overwrites stop early after this long.
const PHASE_MS = 4000;
const [FLOOR, TARGET] = [0.9, 1.5];

function levelCalls(db) {
  return {
    put: (key, value) => db.put(key, value),
    get: (key) => db.get(key),
    getSync: (key) => db.getSync(key),
    iterator: () => db.iterator(),
    close: () => db.close(),
  };
}

const ENGINES = {
  async "ashlar"(folder) {
    const db = await require("./lib").open(folder,
      { valueEncoding: "buffer", durability: "process" });
    const putSync = (key, value) => db.putSync(key, value);
    const scanSync = (visit) => {
      for (const [key, value] of db.entriesSync()) visit(key, value);
    };
    return { ...levelCalls(db), putSync, scanSync };
  },
  async "lmdb"(folder) {
    const db = require("lmdb").open(folder, {
      encoding: "binary", noSync: true, useWritemap: true, overlappingSync: false, mapSize: 2 ** 33,
    });
    return {
      put: (key, value) => db.put(key, value),
      putSync: (key, value) => db.putSync(key, value),
      // Its way to wait for the disk off the main thread.
      get: (key) => db.getMany([key]).then((values) => values[0]),
      getSync: (key) => db.get(key),
      scanSync(visit) {
        for (const { key, value } of db.getRange()) visit(key, value);
      },
      close: () => db.close(),
    };
  },
  async "classic-level"(folder) {
    const db = new (require("classic-level").ClassicLevel)(folder, { valueEncoding: "buffer" });
    await db.open();
    return levelCalls(db);
  },
};

function shuffled(items) {
  for (let i = items.length - 1; i > 0; i--) {
    const j = Math.floor(Math.random() * (i + 1));
    [items[i], items[j]] = [items[j], items[i]];
  }
  return items;
}

// Calls `step` with slices of the keys, and returns keys per second.
async function throughput(keys, step, limitMs = PHASE_MS) {
  const start = performance.now();
  let done = 0;
  while (done < keys.length && performance.now() - start < limitMs) {
    const slice = keys.slice(done, done + IN_FLIGHT);
    await step(slice);
    done += slice.length;
  }
  return done / (performance.now() - start) * 1000;
}

function check(value) {
  if (value.length !== VALUE_BYTES) throw new Error("a value has the wrong size");
}

async function scanThroughput(entries, scan) {
  let seen = 0;
  const start = performance.now();
  await scan((key, value) => {
    check(value);
    seen++;
  });
  if (seen !== entries) throw new Error(`a scan saw ${seen} of ${entries} entries`);
  return seen / (performance.now() - start) * 1000;
}

// Returns operations per second by workload, without those that the database has no call for.
async function measure(db, entries) {
  const keyOf = (_, i) => Buffer.from(String(i).padStart(16, "0")).toString();
  const keys = shuffled(Array.from({ length: entries }, keyOf));
  const values = Array.from({ length: 4099 }, () => randomBytes(VALUE_BYTES));
  let written = 0;
  const nextValue = () => values[written++ % values.length];
  const results = {};

  results[`set, async, ${IN_FLIGHT} in flight`] = await throughput(keys,
    (slice) => Promise.all(slice.map((key) => db.put(key, nextValue()))), Infinity);
  results["get, sync"] = await throughput(shuffled(keys),
    (slice) => slice.forEach((key) => check(db.getSync(key))));
  results["get, async, one at a time"] = await throughput(shuffled(keys), async (slice) => {
    for (const key of slice) check(await db.get(key));
  });
  results[`get, async, ${IN_FLIGHT} in flight`] = await throughput(shuffled(keys),
    async (slice) => (await Promise.all(slice.map(db.get))).forEach(check));
  results["scan, sync"] = db.scanSync && await scanThroughput(entries, db.scanSync);
  results["scan, async"] = db.iterator && await scanThroughput(entries, async (visit) => {
    for await (const [key, value] of db.iterator()) visit(key, value);
  });
  results["set, sync"] = db.putSync && await throughput(shuffled(keys),
    (slice) => slice.forEach((key) => db.putSync(key, nextValue())));
  results["set, async, one at a time"] = await throughput(shuffled(keys), async (slice) => {
    for (const key of slice) await db.put(key, nextValue());
  });
  return results;
}

async function runEngine(name, entries) {
  const folder = fs.mkdtempSync(path.join(os.tmpdir(), "ashlar-bench-"));
  try {
    const db = await ENGINES[name](path.join(folder, "db"));
    console.log(JSON.stringify(await measure(db, entries)));
    await db.close();
  } finally {
    fs.rmSync(folder, { recursive: true, force: true });
  }
}

function compare(entries) {
  const output = (program, args, env) => execFileSync(program, args,
    { env, encoding: "utf8", stdio: ["ignore", "pipe", "inherit"] }).trim();
  const here = path.dirname(SCRIPT);
  const NODE_PATH = output(`${here}/../../scripts/node_packages`, ["--optional", `${here}/peers`]);
  const names = Object.keys(ENGINES);
  const results = names.map((name) => JSON.parse(output(process.execPath,
    [SCRIPT, "--entries", String(entries), "--engine", name], { ...process.env, NODE_PATH })));

  console.log(`Node ${process.version}, ${entries} entries; thousands of operations per second\n`);
  console.log(`| workload | ${names.join(" | ")} | ratio to the better peer | goal |`);
  console.log(`|---|${"---:|".repeat(names.length + 1)}---|`);
  for (const workload of Object.keys(results[0]).sort()) {
    const rates = results.map((result) => result[workload] ?? 0);
    const ratio = rates[0] / Math.max(...rates.slice(1));
    const goal = ratio >= TARGET ? "target met" : ratio >= FLOOR ? "floor met" : "below the floor";
    const cells = rates.map((rate) => (rate ? (rate / 1000).toFixed(1) : "no such call"));
    console.log(`| ${workload} | ${cells.join(" | ")} | ${ratio.toFixed(2)} | ${goal} |`);
  }
}

const { values: flags } =
  parseArgs({ options: { entries: { type: "string" }, engine: { type: "string" } } });
const entryCount = Number(flags.entries ?? 1e6);
if (!Number.isInteger(entryCount) || entryCount < 1) {
  console.error("bench.mjs: --entries must be a positive integer");
  process.exit(2);
}
if (flags.engine) await runEngine(flags.engine, entryCount);
else compare(entryCount);
