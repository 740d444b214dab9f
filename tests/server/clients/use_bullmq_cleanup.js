// node SCRIPT PORT PROTOCOL JOBS: removes that many jobs, with BullMQ's default key names.
import assert from "node:assert/strict";
import { Queue } from "bullmq";
import { address, crash, runSteps } from "./support.js";

const count = Number(process.argv[4]);
const queue = new Queue("old", { connection: address }).on("error", crash);

async function addJobs() {
  const jobs = Array.from({ length: 1000 }, (_, data) => ({ name: "job", data, opts: { delay: 1e7 } }));
  for (let added = 0; added < count; added += jobs.length) await queue.addBulk(jobs);
}

async function clean() {
  assert.equal((await queue.clean(0, count, "delayed")).length, count);
}

const obliterate = () => queue.obliterate();

await runSteps(addJobs, clean, addJobs, obliterate);
await queue.close();
