import assert from "node:assert/strict";
import Redis from "ioredis";
import Redlock from "redlock";
import { address, crash, runSteps, waitUntil } from "./support.js";

const clients = [1, 2, 3, 4].map(() => new Redis(address).on("error", crash));
const redlockOf = (client, retryCount) =>
  new Redlock([client], { retryCount, retryDelay: 5, retryJitter: 5 }).on("clientError", crash);

async function exclusion() {
  const addTwenty = async (client) => {
    const redlock = redlockOf(client, -1);
    for (let n = 0; n < 20; n++) {
      const lock = await redlock.lock("lock:count", 120_000);
      await client.set("count", Number(await client.get("count")) + 1);
      await lock.unlock();
    }
  };
  await Promise.all(clients.map(addTwenty));
  assert.equal(await clients[0].get("count"), "80");
}

async function extensionAndExpiry() {
  const [mine, theirs] = clients.map((client) => redlockOf(client, 0));
  const lock = await mine.lock(["a", "b"], 100_000);
  await assert.rejects(theirs.lock(["b", "c"], 100_000), { name: "LockError" });
  await lock.extend(500_000);
  assert.ok((await clients[0].pttl("b")) > 100_000);
  await clients[0].pexpire("b", 20);
  await waitUntil(async () => (await clients[0].exists("b")) === 0);
  const taken = await theirs.lock("b", 100_000);
  await assert.rejects(lock.unlock(), { name: "LockError" });
  assert.equal(await clients[0].get("b"), taken.value);
}

async function quit() {
  await Promise.all(clients.map((client) => client.quit()));
}

await runSteps(exclusion, extensionAndExpiry, quit);
