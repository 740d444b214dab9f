// node SCRIPT PORT PROTOCOL FIRST: adds jobs from that number on, faster than a worker runs them,
// until its input ends. Then it stops cleanly, and prints the next number and those that it ran.
// With a FIRST of -1 it adds none, and runs all that are left.
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { Queue, Worker } from "bullmq";
import { address as connection, crash } from "./support.js";

// Of the waiting jobs and of the completed ones, so that a slow host has the same queue to move.
const LONGEST = 5000;
let next = Number(process.argv[4]);
const isLast = next < 0;
const ran = [];
const queue = new Queue("jobs", { connection }).on("error", crash);
const work = async (job) => {
  await sleep(isLast ? 0 : 100);
  ran.push(job.data);
};
const worker = new Worker("jobs", work, { connection, concurrency: 4 }).on("error", crash);

let isOver = isLast;
text(process.stdin).then(() => (isOver = true), crash);
for (; !isOver; next++) {
  const delay = next % 10 === 0 ? 5000 : 0;
  await queue.add("job", next, { jobId: `job${next}`, delay, removeOnComplete: LONGEST });
  await sleep((await queue.getWaitingCount()) < LONGEST ? 10 : 100);
}
while (isLast && (await queue.getJobCountByTypes("wait", "active", "delayed")) > 0) await sleep(50);
await worker.close();
// On a slow host the worker may have kept up, but there must be waiting jobs to move.
for (const end = next + 20; !isLast && next < end; next++) await queue.add("job", next);
await queue.close();
console.log(JSON.stringify({ next, ran }));
