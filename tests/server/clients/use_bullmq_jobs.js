// node SCRIPT PORT PROTOCOL JOBS [SENTINEL_PORT...]: adds jobs one by one while a worker runs them.
import assert from "node:assert/strict";
import { Queue, Worker } from "bullmq";
import { address, crash, runSteps, waitUntil } from "./support.js";

const [count, ...sentinelPorts] = process.argv.slice(4).map(Number);
const sentinels = sentinelPorts.map((port) => ({ host: address.host, port }));
const connection = sentinels.length > 0 ? { sentinels, name: "mymaster" } : address;
const prefix = process.env.BULLMQ_PREFIX ?? "bull";
// In Sentinel mode the test breaks the connections.
const onError = sentinels.length > 0 ? (error) => console.log(error.message) : crash;

async function noJobIsLost() {
  const done = new Set();
  const queue = new Queue("jobs", { connection, prefix }).on("error", onError);
  // A job whose fetch lost its reply comes back as stalled.
  const options = { concurrency: 8, lockDuration: 10_000, stalledInterval: 2000 };
  const work = async (job) => done.add(job.data).size;
  const worker = new Worker("jobs", work, { connection, prefix, ...options });
  worker.on("error", onError);
  for (let number = 0; number < count; number++) {
    await queue.add("job", number, { jobId: `job${number}` });
  }
  await waitUntil(async () => (await queue.getCompletedCount()) === count);
  assert.equal(done.size, count);
  assert.equal(await queue.getJobCountByTypes("wait", "active", "failed"), 0);
  await worker.close();
  await queue.close();
}

await runSteps(noJobIsLost);
