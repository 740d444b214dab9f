// Valkey GLIDE's cluster mode. The last steps follow the death of a leader.
import assert from "node:assert/strict";
import { ClusterScanCursor, GlideClusterClient, Logger } from "@valkey/valkey-glide";
import {
  address, eventually, keys, password, patient, runSteps, waitUntil, writeAcrossFailover,
} from "./support.js";

Logger.init("off");
const connect = (readFrom) => GlideClusterClient.createClient({
  addresses: [address], credentials: { password }, readFrom, requestTimeout: 10_000,
});
const cluster = await connect("primary");
const reader = await connect("preferReplica");

async function reachesEveryShard() {
  await cluster.flushall();
  await cluster.mset(Object.fromEntries(keys.map((key) => [key, key])));
  assert.deepEqual(await cluster.mget(keys), keys);
}

async function findsEachKeyOnce() {
  for (const client of [cluster, reader]) {
    assert.equal(await client.dbsize(), keys.length);
    const found = [];
    for (let cursor = new ClusterScanCursor(), page; !cursor.isFinished(); found.push(...page)) {
      [cursor, page] = await client.scan(cursor, { count: 7 });
    }
    assert.deepEqual(found.sort(), [...keys].sort());
  }
}

async function readsFromReplicas() {
  await Promise.all(keys.map((key) => waitUntil(async () => (await reader.get(key)) === key)));
}

async function outlastsAFailover() {
  const rows = await cluster.customCommand(["CLUSTER", "SLOTS"], { route: "randomNode" });
  await writeAcrossFailover(cluster, rows[0][2][1]);
  await eventually(findsEachKeyOnce);
}

const steps = [reachesEveryShard, findsEachKeyOnce, readsFromReplicas];
await runSteps(...steps.map(patient), outlastsAFailover);
process.exit(0);
