import assert from "node:assert/strict";
import { once } from "node:events";
import Redis from "ioredis";
import { address, crash, protocol, runSteps } from "./support.js";

const connect = () => new Redis({ ...address, protocol, db: 1 }).on("error", crash);
const redis = connect();
const other = connect();

async function types() {
  assert.match(await redis.client("INFO"), new RegExp(`db=1 .*resp=${protocol}`));
  const bytes = Buffer.from([0, 255, 13, 10]);
  assert.equal(await redis.set("bytes", bytes, "EX", 100), "OK");
  assert.deepEqual(await redis.getBuffer("bytes"), bytes);
  await redis.hset("hash", { a: 1, b: "two" });
  assert.deepEqual(await redis.hgetall("hash"), { a: "1", b: "two" });
  await redis.zadd("scores", 1.5, "a", "inf", "b");
  assert.equal(await redis.zscore("scores", "a"), "1.5");
  assert.deepEqual(await redis.zrange("scores", 0, -1), ["a", "b"]);
  await assert.rejects(redis.incr("hash"), /WRONGTYPE/);
}

async function pipelineAndScan() {
  const names = Array.from({ length: 500 }, (_, n) => `key:${n}`);
  const replies = await redis.pipeline(names.map((name) => ["set", name, 1])).exec();
  assert.deepEqual(replies, Array(500).fill([null, "OK"]));
  const found = await redis.scanStream({ match: "key:*", count: 40 }).toArray();
  assert.deepEqual(new Set(found.flat()), new Set(names));
}

async function transactions() {
  const [first, second, third] = await redis.multi().incr("n").incr("hash").get("n").exec();
  assert.deepEqual([first[1], third[1]], [1, "1"]);
  assert.match(second[0].message, /WRONGTYPE/);
  await redis.watch("n");
  await other.incr("n");
  assert.equal(await redis.multi().set("n", 0).exec(), null);
  await assert.rejects(redis.multi().set("n", 0).call("get").exec(), /EXECABORT/);
  assert.equal(await redis.get("n"), "2");
}

async function scripts() {
  const lua = "return {redis.call('INCRBY', KEYS[1], ARGV[1]), cjson.encode({a = 1})}";
  redis.defineCommand("bump", { numberOfKeys: 1, lua });
  assert.deepEqual(await redis.bump("total", 2), [2, '{"a":1}']);
  await other.script("FLUSH");
  assert.deepEqual(await redis.bump("total", 3), [5, '{"a":1}']);
}

async function blockingPop() {
  const popped = other.blpop("jobs", 0);
  await redis.rpush("jobs", "job");
  assert.deepEqual(await popped, ["jobs", "job"]);
  assert.equal(await other.blpop("jobs", 0.01), null);
}

async function messages() {
  await other.subscribe("news");
  await other.psubscribe("n*");
  const received = Promise.all([once(other, "message"), once(other, "pmessage")]);
  assert.equal(await redis.publish("news", "hello"), 2);
  assert.deepEqual(await received, [
    ["news", "hello"],
    ["n*", "news", "hello"],
  ]);
}

async function quit() {
  assert.deepEqual([await redis.quit(), await other.quit()], ["OK", "OK"]);
}

await runSteps(types, pipelineAndScan, transactions, scripts, blockingPop, messages, quit);
