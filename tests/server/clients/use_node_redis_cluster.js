// node-redis's cluster mode. The last step kills a leader.
import assert from "node:assert/strict";
import { createCluster } from "redis";
import {
  address, keys, password, patient, protocol, runSteps, waitUntil, writeAcrossFailover,
} from "./support.js";

// The client asks only these and the masters for the slots, and the only master may be killed.
const rootNodes = Object.keys(JSON.parse(process.argv[5])).map(
  (port) => ({ socket: { ...address, port: Number(port) } }));

async function connect(options = {}) {
  const opened = createCluster({ rootNodes, defaults: { password }, RESP: protocol, ...options });
  await opened.on("error", () => {}).connect();
  return opened;
}

const cluster = await connect();
const reader = await connect({ useReplicas: true });

async function scanAll(client) {
  const scanned = [];
  let cursor = "0";
  do {
    const page = await client.scan(cursor, { COUNT: 7 });
    scanned.push(...page.keys);
    cursor = page.cursor;
  } while (cursor !== "0");
  return scanned;
}

async function reachesEveryShard() {
  await cluster.flushAll();
  await Promise.all(keys.map((key) => cluster.set(key, key)));
  assert.deepEqual(await Promise.all(keys.map((key) => cluster.get(key))), keys);
}

async function findsEachKeyOnOneMaster() {
  for (const each of [cluster, reader]) {
    assert.equal(await each.dbSize(), keys.length);
    for (const listed of [await each.keys("*"), await scanAll(each)]) {
      assert.deepEqual(listed.sort(), [...keys].sort());
    }
  }
}

async function runsTransactionsAndScripts() {
  assert.deepEqual(await cluster.multi().set("{t}a", "1").incr("{t}a").exec(), ["OK", 2]);
  await assert.rejects(cluster.rename("a", "b"), /CROSSSLOT/);
  const digest = await reader.scriptLoad("return redis.call('GET', KEYS[1])");
  for (const key of keys) assert.equal(await cluster.evalSha(digest, { keys: [key] }), key);
}

async function readsFromReplicas() {
  await Promise.all(keys.map((key) => waitUntil(async () => (await reader.get(key)) === key)));
}

async function receivesMessages() {
  const received = [];
  await reader.subscribe("news", (message) => received.push(message));
  await reader.sSubscribe("local", (message) => received.push(message));
  await cluster.publish("news", "one");
  await cluster.sPublish("local", "two");
  await waitUntil(() => received.length >= 2);
  assert.deepEqual(received.sort(), ["one", "two"]);
}

async function outlastsAFailover() {
  await writeAcrossFailover(cluster, cluster.slots[0].master.port);
}

const steps = [reachesEveryShard, findsEachKeyOnOneMaster, runsTransactionsAndScripts,
  readsFromReplicas, receivesMessages];
await runSteps(...steps.map(patient), outlastsAFailover);
process.exit(0);
