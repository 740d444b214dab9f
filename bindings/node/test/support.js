// Temporary databases and child processes for the tests.
"use strict";

const { spawnSync } = require("node:child_process");
const fs = require("node:fs");
const os = require("node:os");
const path = require("node:path");

const LIBRARY = path.resolve(__dirname, "../lib");
// The smallest budget, so that little data causes flushes and compactions.
const SMALL = { memoryBudget: 16 << 20, durability: "process" };

let parent = os.tmpdir();
let scratch;
let folders = 0;

// Has no effect where /dev/shm is small, as in many containers.
function keepFoldersInMemory() {
  const space = fs.existsSync("/dev/shm") ? fs.statfsSync?.("/dev/shm") : undefined;
  if (space && space.bavail * space.bsize > 2 ** 30) parent = "/dev/shm";
}

function newFolder() {
  if (scratch === undefined) {
    scratch = fs.mkdtempSync(path.join(parent, "ashlar-node-"));
    process.on("exit", () => fs.rmSync(scratch, { recursive: true, force: true, maxRetries: 5 }));
  }
  return path.join(scratch, String(++folders));
}

// Returns a test body that calls `body` with a new database, and closes it afterwards.
function withDatabase(body, options) {
  return async () => {
    const db = await require(LIBRARY).open(newFolder(), { ...SMALL, ...options });
    try {
      await body(db);
    } finally {
      await db.close();
    }
  };
}

// The source of a script that calls `main` with the package and `args`.
function scriptOf(main, ...args) {
  return `(${main})(require(${JSON.stringify(LIBRARY)}), ...${JSON.stringify(args)})`;
}

function runScript(main, ...args) {
  return spawnSync(process.execPath, ["-e", scriptOf(main, ...args)], { encoding: "utf8" });
}

module.exports = { SMALL, keepFoldersInMemory, newFolder, runScript, scriptOf, withDatabase };
