// Python, Node and the CLI use one folder at the same time.
"use strict";

const assert = require("node:assert/strict");
const { execFile, spawn } = require("node:child_process");
const { once } = require("node:events");
const { createInterface } = require("node:readline");
const { test } = require("node:test");
const { promisify } = require("node:util");
const { connect } = require("../lib");
const { SMALL, newFolder } = require("./support");

const { ASHLAR_PROGRAM, ASHLAR_PYTHON } = process.env;
const skip = !(ASHLAR_PROGRAM && ASHLAR_PYTHON) && "needs the CLI and the Python binding";
const INCREMENTS = { python: 100, node: 100, cli: 5 };
const PER_ROUND = INCREMENTS.python + INCREMENTS.node + INCREMENTS.cli;

// Evaluates each line of its input, and prints the result.
const PYTHON = `
import ashlar, json, sys
db = ashlar.connect(sys.argv[1], durability="process")
for line in sys.stdin:
    print(json.dumps(eval(line)), flush=True)`;

function startPython(t, folder) {
  const child = spawn(ASHLAR_PYTHON, ["-B", "-c", PYTHON, folder], { stdio: ["pipe", "pipe", 2] });
  const exited = once(child, "exit");
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  const kill = () => child.kill("SIGKILL") && exited;
  t.after(kill);
  async function ask(expression) {
    child.stdin.write(`${expression}\n`);
    return JSON.parse((await lines.next()).value);
  }
  return { ask, kill };
}

async function cli(...words) {
  // A sanitized program has its own copy of the runtime that Node preloads.
  const env = { ...process.env, LD_PRELOAD: "" };
  return JSON.parse((await promisify(execFile)(ASHLAR_PROGRAM, words, { env })).stdout);
}

async function repeat(count, action) {
  for (let i = 0; i < count; i++) await action();
}

async function incrementTogether(python, db, total) {
  await Promise.all([
    repeat(INCREMENTS.python, () => python.ask('db.transact(lambda tx: tx.set("n", tx["n"] + 1))')),
    repeat(INCREMENTS.node, () => db.transaction(async (tx) => tx.put("n", await tx.get("n") + 1))),
    repeat(INCREMENTS.cli, () => cli(db.location, "incr", "n")),
  ]);
  const seen = await Promise.all([python.ask('db["n"]'), db.get("n"), cli(db.location, "get", "n")]);
  assert.deepEqual(seen, [total, total, total]);
}

test("no increment is lost while Python and then Node holds the folder", { skip }, async (t) => {
  const folder = newFolder();
  const holder = startPython(t, folder);
  await holder.ask('db.set("n", 0)');
  const db = await connect(folder, { ...SMALL, valueEncoding: "json" });
  t.after(() => db.close());
  const fed = [];
  const feeding = (async () => {
    for await (const { changes } of db.changes()) {
      if (fed.push(...changes.map(({ value }) => value)) >= 2 * PER_ROUND) break;
    }
  })();
  await incrementTogether(holder, db, PER_ROUND);

  await holder.kill();
  assert.equal(await db.get("n"), PER_ROUND);
  const guest = startPython(t, folder);
  await incrementTogether(guest, db, 2 * PER_ROUND);
  await feeding;
  assert.deepEqual(fed, Array.from({ length: 2 * PER_ROUND }, (_, i) => i + 1));

  await db.close();
  assert.deepEqual(await guest.ask('[db["n"], db.verify()]'), [2 * PER_ROUND, []]);
});
