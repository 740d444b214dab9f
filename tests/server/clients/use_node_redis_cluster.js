// node-redis's cluster mode. The last step kills a leader.
import assert from "node:assert/strict";
import { createCluster } from "redis";
import {
  address, keys, majorVersionOf, password, patient, protocol, runSteps, waitUntil,
  writeAcrossFailover,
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

// Version 6 sends a command without keys to every master. With version 5 the application does.
async function onMasters(client, run) {
  if (majorVersionOf("redis") >= 6) return [await run(client)];
  return Promise.all(client.masters.map(async (master) => run(await client.nodeClient(master))));
}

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
  await onMasters(cluster, (client) => client.flushAll());
  await Promise.all(keys.map((key) => cluster.set(key, key)));
  assert.deepEqual(await Promise.all(keys.map((key) => cluster.get(key))), keys);
}

async function findsEachKeyOnOneMaster() {
  for (const each of [cluster, reader]) {
    const sizes = await onMasters(each, (client) => client.dbSize());
    assert.equal(sizes.reduce((sum, size) => sum + size), keys.length);
    for (const list of [(client) => client.keys("*"), scanAll]) {
      assert.deepEqual((await onMasters(each, list)).flat().sort(), [...keys].sort());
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

// Version 5 reads the slots again only after MOVED, which a dead node never sends.
function reconnectingAfterErrors() {
  const defaults = { password, disableOfflineQueue: true, socket: { reconnectStrategy: false } };
  let client;
  const method = (name) => async (...words) => {
    try {
      client ??= await connect({ defaults, minimizeConnections: true });
      return await client[name](...words);
    } catch (error) {
      client = undefined;
      throw error;
    }
  };
  return { get: method("get"), set: method("set") };
}

async function outlastsAFailover() {
  const client = majorVersionOf("redis") >= 6 ? cluster : reconnectingAfterErrors();
  await writeAcrossFailover(client, cluster.slots[0].master.port);
}

const steps = [reachesEveryShard, findsEachKeyOnOneMaster, runsTransactionsAndScripts,
  readsFromReplicas, receivesMessages];
await runSteps(...steps.map(patient), outlastsAFailover);
process.exit(0);
