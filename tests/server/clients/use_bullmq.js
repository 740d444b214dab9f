import assert from "node:assert/strict";
import { FlowProducer, Queue, QueueEvents, Worker } from "bullmq";
import { address, crash, runSteps, waitUntil } from "./support.js";

const options = { connection: address };
// The workers may use another gateway of the same cluster.
const connection = { ...address, port: Number(process.argv[4] ?? address.port) };

// Runs body({ queue, events, work }) and closes them. work(processor, options) starts a worker.
async function withQueue(name, body) {
  const queue = new Queue(name, options).on("error", crash);
  const events = new QueueEvents(name, { ...options, lastEventId: "0" }).on("error", crash);
  const workers = [];
  const work = (processor, more) => {
    workers.push(new Worker(name, processor, { connection, ...more }).on("error", crash));
    return workers.at(-1);
  };
  await body({ queue, events, work });
  await Promise.all([...workers, events].map((each) => each.close()));
  await queue.obliterate({ force: true });
  await queue.close();
}

const priorities = () =>
  withQueue("priorities", async ({ queue, work }) => {
    // The highest priority that BullMQ allows gives a score of 16 digits.
    const added = { e: 2_097_151, c: 5, f: 2_097_151, b: 1, d: 5, a: 0 };
    for (const [name, priority] of Object.entries(added)) await queue.add(name, {}, { priority });
    const order = [];
    work(async (job) => order.push(job.name));
    await waitUntil(async () => (await queue.getCompletedCount()) === 6);
    assert.equal(order.join(""), "abcdef");
  });

const delays = () =>
  withQueue("delays", async ({ queue, events, work }) => {
    work(async (job) => Date.now() - job.timestamp);
    const distant = await queue.add("distant", {}, { delay: 3_600_000 });
    const soon = await queue.add("soon", {}, { delay: 500 });
    assert.ok((await soon.waitUntilFinished(events)) >= 500);
    assert.equal(await distant.getState(), "delayed");
    await distant.promote();
    assert.ok((await distant.waitUntilFinished(events)) < 3_600_000);
  });

const retries = () =>
  withQueue("retries", async ({ queue, events, work }) => {
    const seen = [];
    for (const kind of ["progress", "completed", "failed"]) {
      events.on(kind, ({ jobId }) => seen.push(`${jobId} ${kind}`));
    }
    work(async (job) => {
      if (job.attemptsMade < 2) throw new Error(`attempt ${job.attemptsMade + 1} fails`);
      await job.updateProgress(50);
      return { echo: job.data };
    });
    const backoff = { type: "exponential", delay: 50 };
    const data = { text: "Zoë", list: [1.5, null] };
    const lucky = await queue.add("job", data, { jobId: "lucky", attempts: 3, backoff });
    assert.deepEqual(await lucky.waitUntilFinished(events), { echo: data });
    const doomed = await queue.add("job", data, { jobId: "doomed", attempts: 2, backoff });
    await assert.rejects(doomed.waitUntilFinished(events), /attempt 2 fails/);
    await waitUntil(() => seen.length === 3);
    assert.deepEqual(seen, ["lucky progress", "lucky completed", "doomed failed"]);
    assert.deepEqual(await queue.clean(0, 0, "failed"), ["doomed"]);
  });

const manyJobs = () =>
  withQueue("many", async ({ queue, work }) => {
    const done = [];
    const workers = [1, 2].map(() => work(async (job) => done.push(job.data), { concurrency: 8 }));
    const numbers = Array.from({ length: 1000 }, (_, n) => n);
    await queue.pause();
    const opts = { removeOnComplete: 10 };
    await queue.addBulk(numbers.map((data) => ({ name: "n", data, opts })));
    assert.equal(done.length, 0);
    await queue.resume();
    await waitUntil(() => done.length >= numbers.length);
    await waitUntil(async () => (await queue.getActiveCount()) === 0);
    done.sort((a, b) => a - b);
    assert.deepEqual(done, numbers);
    assert.equal(await queue.getCompletedCount(), 10);
    assert.equal(await queue.getWorkersCount(), workers.length);
  });

const flows = () =>
  withQueue("flows", async ({ events, work }) => {
    work(async (job) => {
      const children = Object.values(await job.getChildrenValues());
      return children.reduce((sum, value) => sum + value, job.data.n);
    });
    const producer = new FlowProducer(options).on("error", crash);
    const node = (n, ...children) => ({ name: "sum", queueName: "flows", data: { n }, children });
    const { job } = await producer.add(node(1, node(2, node(3)), node(4)));
    assert.equal(await job.waitUntilFinished(events), 10);
    await producer.close();
  });

const schedulers = () =>
  withQueue("schedulers", async ({ queue, work }) => {
    await queue.upsertJobScheduler("tick", { every: 100, limit: 3 });
    work(async () => {}, { limiter: { max: 1, duration: 150 } });
    await waitUntil(async () => (await queue.getCompletedCount()) === 3);
    assert.equal(await queue.getDelayedCount(), 0);
  });

await runSteps(priorities, delays, retries, manyJobs, flows, schedulers);
