// What the scripts share. Each runs as `node SCRIPT PORT [PROTOCOL]`, and prints "passed" last.
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";

export const address = { host: "127.0.0.1", port: Number(process.argv[2]) };
export const protocol = Number(process.argv[3] ?? 3);
assert.ok(address.port > 0, "the first argument must be the server's port");

// For "error" events, which clients would otherwise log or retry.
export function crash(error) {
  console.error(error);
  process.exit(1);
}

export async function waitUntil(condition) {
  const deadline = Date.now() + 60_000;
  while (!(await condition())) {
    assert.ok(Date.now() < deadline, `not true within 60 s: ${condition}`);
    await sleep(10);
  }
}

export async function runSteps(...steps) {
  for (const step of steps) {
    console.log(step.name);
    await step();
  }
  console.log("passed");
}

// A script for a cluster gets two more arguments: the password, and the nodes' process ids by port.
export const password = process.argv[4];
export const keys = Array.from({ length: 60 }, (_, number) => `key:${number}`);

// Repeats a step that has met an election, as a slow host causes them. A wrong answer is final.
export function patient(step) {
  const repeated = async () => {
    for (let attemptsLeft = 2; ; attemptsLeft--) {
      try {
        return await step();
      } catch (error) {
        if (attemptsLeft === 0 || error instanceof assert.AssertionError) throw error;
        await sleep(2000);
      }
    }
  };
  return Object.defineProperty(repeated, "name", { value: step.name });
}

// Repeats a check until the client has caught up with a failover.
export async function eventually(check) {
  for (const deadline = Date.now() + 90_000; Date.now() < deadline; await sleep(100)) {
    if (await check().then(() => true, () => false)) return;
  }
  await check();
}

// Kills the node on `port` in the middle of writes. All that were acknowledged must be there.
export async function writeAcrossFailover(cluster, port) {
  for (const [number, key] of keys.entries()) {
    if (number === keys.length / 2) process.kill(JSON.parse(process.argv[5])[port], "SIGKILL");
    await waitUntil(() => cluster.set(key, `last ${key}`).catch(() => false));
  }
  for (const key of keys) {
    let value;
    await waitUntil(() => cluster.get(key).then((read) => (value = read) || true, () => false));
    assert.equal(value, `last ${key}`);
  }
}
