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
