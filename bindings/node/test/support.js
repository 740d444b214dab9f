// Temporary databases and child processes for the tests.
"use strict";

const { spawn, spawnSync } = require("node:child_process");
const { randomInt } = require("node:crypto");
const { once } = require("node:events");
const fs = require("node:fs");
const net = require("node:net");
const os = require("node:os");
const path = require("node:path");
const { setTimeout: sleep } = require("node:timers/promises");

const LIBRARY = path.resolve(__dirname, "../lib");
const TSC = path.resolve(require.resolve("typescript/package.json"), "../bin/tsc");
// What withDatabase() and withTarget() give: exclusive, guest, server or gateway.
const MODE = process.env.ASHLAR_MODE ?? "exclusive";
const ON_SERVER = MODE === "server" || MODE === "gateway";
// The smallest budget, so that little data causes flushes and compactions.
const SMALL = { memoryBudget: 16 << 20, durability: "process" };

let parent = os.tmpdir();
let scratch;
let folders = 0;
const servers = new Set();

// Has no effect where /dev/shm is small, as in many containers.
function keepFoldersInMemory() {
  const space = fs.existsSync("/dev/shm") ? fs.statfsSync("/dev/shm") : undefined;
  if (space && space.bavail * space.bsize > 2 ** 30) parent = "/dev/shm";
}

function newFolder() {
  if (scratch === undefined) {
    scratch = fs.mkdtempSync(path.join(parent, "ashlar-node-"));
    process.on("exit", () => servers.forEach((server) => server.kill("SIGKILL")));
    process.on("exit", () => fs.rmSync(scratch, { recursive: true, force: true, maxRetries: 5 }));
  }
  return path.join(scratch, String(++folders));
}

function startServer(folder, ...flags) {
  return startServerWith({}, folder, ...flags);
}

async function startServerWith(variables, folder, ...flags) {
  // A sanitized server has its own copy of the runtime that Node preloads.
  const env = { ...process.env, LD_PRELOAD: "", ...variables };
  const durability = flags.includes("--durability") ? [] : ["--durability", "process"];
  const server = spawn(process.env.ASHLAR_SERVER, ["--dir", folder, "--port", "0", "--admin-port",
    "0", "--memory", "64M", ...durability, ...flags], { stdio: "ignore", env });
  const exited = once(server, "exit");
  servers.add(server);
  const file = path.join(folder, "SERVER");
  while (!fs.statSync(file, { throwIfNoEntry: false })?.size && server.exitCode === null) {
    await sleep(2);
  }
  server.unref(); // some tests leave their database open
  const close = async () => {
    server.ref();
    server.kill();
    await exited;
  };
  return { location: fs.readFileSync(file, "utf8").trim(), close, process: server };
}

async function freePorts(count) {
  const probes = Array.from({ length: count }, () => net.createServer().listen(0, "127.0.0.1"));
  await Promise.all(probes.map((probe) => once(probe, "listening")));
  const ports = probes.map((probe) => String(probe.address().port));
  await Promise.all(probes.map((probe) => once(probe.close(), "close")));
  return ports;
}

// A cluster of one node with four shards. Its gateway holds requests until they have a leader.
async function startGateway(folder, variables = {}) {
  const [clusterPort, gatewayPort] = await freePorts(2);
  fs.writeFileSync(`${folder}.secret`, "a secret for tests\n");
  const env = { ...variables, ASHLAR_COUNTED_PORT: gatewayPort };
  const node = await startServerWith(env, folder, "--shards", "4", "--cluster-port",
    clusterPort, "--cluster-init", `127.0.0.1:${clusterPort}`, "--cluster-secret-file",
    `${folder}.secret`, "--gateway-port", gatewayPort);
  return { ...node, location: `redis://127.0.0.1:${gatewayPort}` };
}

// Returns what holds the folder in this mode, with `location` and close().
async function startHolder(folder, options) {
  if (MODE === "server") return startServer(folder);
  if (MODE === "gateway") return startGateway(folder);
  return MODE === "guest" ? require(LIBRARY).connect(folder, options) : undefined;
}

// Returns a test body that calls `body` with the arguments of open() for a new database.
function withTarget(body, options) {
  return async () => {
    const [folder, settings] = [newFolder(), { ...SMALL, ...options }];
    const holder = await startHolder(folder, settings);
    try {
      await body(holder?.location ?? folder, { ...settings, connect: holder !== undefined });
    } finally {
      await holder?.close();
    }
  };
}

// Returns a test body that calls `body` with a new database, and closes it afterwards.
function withDatabase(body, options) {
  return withTarget(async (location, settings) => {
    const db = await require(LIBRARY).open(location, settings);
    try {
      await body(db);
    } finally {
      await db.close();
    }
  }, options);
}

// A linear congruential generator; returns integers below its argument.
function randomFrom(seed) {
  let state = seed;
  return (below) => {
    state = (Math.imul(state, 1664525) + 1013904223) >>> 0;
    return Math.floor((state / 2 ** 32) * below);
  };
}

// The generator of a property test, with pick(). ASHLAR_SEED repeats a run.
function seededRandom(t) {
  const seed = Number(process.env.ASHLAR_SEED ?? randomInt(2 ** 32));
  t.diagnostic(`ASHLAR_SEED=${seed}`);
  const random = randomFrom(seed);
  return { random, pick: (items) => items[random(items.length)] };
}

// The source of a script that calls `main` with the package and `args`.
function scriptOf(main, ...args) {
  return `(${main})(require(${JSON.stringify(LIBRARY)}), ...${JSON.stringify(args)})`;
}

function runScript(main, ...args) {
  return spawnSync(process.execPath, ["-e", scriptOf(main, ...args)], { encoding: "utf8" });
}

module.exports = {
  MODE, ON_SERVER, SMALL, TSC, keepFoldersInMemory, newFolder, randomFrom, runScript, scriptOf,
  seededRandom, startGateway, startHolder, startServer, startServerWith, withDatabase, withTarget,
};
