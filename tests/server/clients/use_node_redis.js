import assert from "node:assert/strict";
import { createClient, defineScript, WatchError } from "redis";
import { address, crash, protocol, runSteps, waitUntil } from "./support.js";

const bump = defineScript({
  NUMBER_OF_KEYS: 1,
  SCRIPT: "return redis.call('INCRBY', KEYS[1], ARGV[1])",
  parseCommand(parser, key, amount) {
    parser.pushKey(key);
    parser.push(String(amount));
  },
});
const connect = () =>
  createClient({ socket: address, RESP: protocol, name: "tester", scripts: { bump } })
    .on("error", crash)
    .connect();
const redis = await connect();
const other = await connect();

async function types() {
  const { name, resp } = await redis.clientInfo();
  assert.deepEqual([name, resp], ["tester", protocol]);
  await redis.hSet("hash", { a: 1, b: "two" });
  assert.deepEqual({ ...(await redis.hGetAll("hash")) }, { a: "1", b: "two" });
  const members = [
    { value: "a", score: 1.5 },
    { value: "b", score: Infinity },
  ];
  await redis.zAdd("scores", members);
  assert.deepEqual(await redis.zRangeWithScores("scores", 0, -1), members);
  assert.deepEqual(await redis.bzPopMin("scores", 1), { key: "scores", ...members[0] });
  await redis.xAdd("log", "1-1", { f: "v" });
  assert.equal((await redis.xRange("log", "-", "+"))[0].message.f, "v");
  await assert.rejects(redis.incr("hash"), /WRONGTYPE/);
}

async function pipelineAndScan() {
  const names = Array.from({ length: 500 }, (_, n) => `key:${n}`);
  await Promise.all(names.map((name) => redis.set(name, "1")));
  const found = [];
  for await (const page of redis.scanIterator({ MATCH: "key:*", COUNT: 40 })) found.push(...page);
  assert.deepEqual(new Set(found), new Set(names));
}

async function transactions() {
  assert.deepEqual(await redis.multi().incr("n").get("n").exec(), [1, "1"]);
  await redis.watch("n");
  await other.incr("n");
  await assert.rejects(redis.multi().set("n", "0").exec(), WatchError);
  assert.equal(await redis.get("n"), "2");
}

async function scripts() {
  assert.equal(await redis.bump("total", 2), 2);
  assert.deepEqual(await redis.multi().bump("total", 3).exec(), [5]);
}

async function messages() {
  const received = [];
  const listener = (message, channel) => received.push(`${channel} ${message}`);
  await other.subscribe("news", listener);
  await other.pSubscribe("n*", listener);
  await other.sSubscribe("shard", listener);
  assert.deepEqual([await redis.publish("news", "a"), await redis.sPublish("shard", "b")], [2, 1]);
  await waitUntil(() => received.length === 3);
  assert.deepEqual(received, ["news a", "news a", "shard b"]);
  if (protocol === 3) assert.equal(await other.get("n"), "2");
  await other.unsubscribe();
  assert.equal(await redis.publish("news", "c"), 1);
}

async function documents() {
  const { json } = redis;
  assert.equal(await json.set("doc", "$", { name: "Zoë", age: 30, tags: ["a"] }), "OK");
  assert.deepEqual(await json.get("doc", { path: "$.name" }), ["Zoë"]);
  assert.deepEqual(await json.numIncrBy("doc", "$.age", 1), [31]);
  assert.deepEqual(await json.arrAppend("doc", "$.tags", "b", { c: null }), [3]);
  assert.deepEqual(await json.arrPop("doc", { path: "$.tags" }), [{ c: null }]);
  assert.deepEqual(await json.type("doc", { path: "$.age" }), ["integer"]);
  assert.equal(await json.merge("doc", "$", { name: null, new: true }), "OK");
  assert.deepEqual(await json.mGet(["doc", "absent"], "$.age"), [[31], null]);
  assert.deepEqual(await json.get("doc"), { age: 31, tags: ["a", "b"], new: true });
}

async function close() {
  await Promise.all([redis.close(), other.close()]);
}

await runSteps(types, pipelineAndScan, transactions, scripts, messages, documents, close);
