// The cluster mode of ioredis, or of the fork that a further argument names.
// The last step kills a leader.
import assert from "node:assert/strict";
import { once } from "node:events";
import {
  address, eventually, keys, password, patient, protocol, runSteps, waitUntil,
  writeAcrossFailover,
} from "./support.js";

const { Cluster } = await import(process.argv[6] ?? "ioredis");

function connect(options = {}) {
  const opened = new Cluster([address], {
    redisOptions: { password, protocol }, slotsRefreshTimeout: 30_000, ...options,
  });
  return opened.on("error", () => {});
}

const cluster = connect();
await once(cluster, "ready");
const onMasters = (run) => Promise.all(cluster.nodes("master").map(run));

async function reachesEveryShard() {
  await onMasters((node) => node.flushall());
  await Promise.all(keys.map((key) => cluster.set(key, key)));
  assert.deepEqual(await Promise.all(keys.map((key) => cluster.get(key))), keys);
}

async function findsEachKeyOnOneMaster() {
  const sizes = await onMasters((node) => node.dbsize());
  assert.equal(sizes.reduce((sum, size) => sum + size), keys.length);
  const scans = await onMasters((node) => node.scanStream({ count: 7 }).toArray());
  for (const found of [await onMasters((node) => node.keys("*")), scans]) {
    assert.deepEqual(found.flat(2).sort(), [...keys].sort());
  }
}

async function runsTransactionsAndScripts() {
  const replies = await cluster.multi().set("{t}a", 1).incr("{t}a").exec();
  assert.deepEqual(replies, [[null, "OK"], [null, 2]]);
  await assert.rejects(cluster.mget("a", "b"), /CROSSSLOT/);
  const digest = await cluster.script("LOAD", "return redis.call('GET', KEYS[1])");
  for (const key of keys) assert.equal(await cluster.evalsha(digest, 1, key), key);
}

async function readsFromReplicas() {
  for (const scaleReads of ["slave", "all"]) {
    for (const enableAutoPipelining of [false, true]) {
      const reader = connect({ scaleReads, enableAutoPipelining });
      const read = (key) => waitUntil(async () => (await reader.get(key))?.endsWith(key));
      await Promise.all(keys.map(read)).finally(() => reader.disconnect());
    }
  }
}

async function receivesMessages() {
  const subscriber = connect({ shardedSubscribers: true });
  await once(subscriber, "ready");
  await subscriber.subscribe("news");
  await subscriber.ssubscribe("local");
  const received = Promise.all([once(subscriber, "message"), once(subscriber, "smessage")]);
  await cluster.publish("news", "one");
  await cluster.spublish("local", "two");
  const messages = (await received).map((event) => event.slice(0, 2));
  assert.deepEqual(messages, [["news", "one"], ["local", "two"]]);
  subscriber.disconnect();
}

async function outlastsAFailover() {
  await writeAcrossFailover(cluster, (await cluster.cluster("SLOTS"))[0][2][1]);
  await eventually(async () => {
    await cluster.del("{t}a");
    // Leaders are rebalanced after the failover, and the client learns of that only from MOVED.
    await Promise.all(keys.map((key) => cluster.get(key)));
    await findsEachKeyOnOneMaster();
  });
}

const steps = [reachesEveryShard, findsEachKeyOnOneMaster, runsTransactionsAndScripts,
  readsFromReplicas, receivesMessages];
await runSteps(...steps.map(patient), outlastsAFailover);
process.exit(0);
