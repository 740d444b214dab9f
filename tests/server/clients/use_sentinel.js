// node SCRIPT PORT PROTOCOL LIBRARY PIDS: finds a gateway in Sentinel mode, and then kills it.
// PIDS has the nodes' process ids by gateway port.
import assert from "node:assert/strict";
import Redis from "ioredis";
import { createSentinel } from "redis";
import { address, keys, runSteps, writeAcrossFailover } from "./support.js";

const pids = JSON.parse(process.argv[5]);
const sentinels = Object.keys(pids).map((port) => ({ host: address.host, port: Number(port) }));
const report = (error) => console.log(error.message);

const libraries = {
  async ioredis() {
    const client = new Redis({ sentinels, name: "mymaster" }).on("error", report);
    return { client, read: () => client.mget(keys), close: () => client.disconnect() };
  },
  async "node-redis"() {
    const client = createSentinel({ sentinelRootNodes: sentinels, name: "mymaster" });
    await client.on("error", report).connect();
    return { client, read: () => client.mGet(keys), close: () => client.destroy() };
  },
};

async function failOver() {
  const { client, read, close } = await libraries[process.argv[4]]();
  const pid = Number(/process_id:(\d+)/.exec(await client.info("server"))[1]);
  const { port } = sentinels.find((each) => pids[each.port] === pid);
  await writeAcrossFailover(client, port);
  assert.deepEqual(await read(), keys.map((key) => `last ${key}`));
  await close();
}

await runSteps(failOver);
