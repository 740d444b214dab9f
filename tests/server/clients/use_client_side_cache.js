import assert from "node:assert/strict";
import { BasicClientSideCache, createClient } from "redis";
import { address, crash, runSteps, waitUntil } from "./support.js";

const connect = (options) =>
  createClient({ socket: address, RESP: 3, ...options })
    .on("error", crash)
    .connect();
const cache = new BasicClientSideCache();
const cached = await connect({ clientSideCache: cache });
const other = await connect();

async function repeatedReadsStayLocal() {
  await other.set("key", "first");
  await other.configResetStat();
  for (let count = 0; count < 10; count++) assert.equal(await cached.get("key"), "first");
  assert.match(await other.info("stats"), /keyspace_hits:1\r/);
}

async function writesInvalidate() {
  await other.set("key", "second");
  await waitUntil(async () => (await cached.get("key")) === "second");
  assert.equal(await cached.hGet("hash", "field"), null);
  await other.hSet("hash", "field", "value");
  await waitUntil(async () => (await cached.hGet("hash", "field")) === "value");
}

async function ownWritesAreSeenAtOnce() {
  for (let round = 0; round < 50; round++) {
    assert.equal(await cached.get(`own${round}`), null);
    await cached.set(`own${round}`, "new");
    assert.equal(await cached.get(`own${round}`), "new");
  }
}

async function concurrentWritesLeaveNothingStale() {
  for (let round = 1; round <= 300; round++) {
    await Promise.all([cached.get("counter"), other.incr("counter"), cached.get("counter")]);
    await waitUntil(async () => (await cached.get("counter")) === String(round));
  }
}

async function expiryAndFlushInvalidate() {
  await other.set("brief", "value", { PX: 1000 });
  assert.equal(await cached.get("brief"), "value");
  await waitUntil(async () => (await cached.get("brief")) === null);
  await other.flushAll();
  // A gateway invalidates only the keys that existed, which leaves the absent "brief".
  const left = /ashlar_gateway:1/.test(await other.info()) ? 1 : 0;
  await waitUntil(() => cache.size() <= left);
  assert.equal(await cached.get("key"), null);
}

await runSteps(
  repeatedReadsStayLocal,
  writesInvalidate,
  ownWritesAreSeenAtOnce,
  concurrentWritesLeaveNothingStale,
  expiryAndFlushInvalidate,
);
await Promise.all([cached.close(), other.close()]);
