// connect() across processes and on a server. With ASHLAR_MODE, the other files use it too.
"use strict";

const assert = require("node:assert/strict");
const { execFileSync, spawn } = require("node:child_process");
const { once } = require("node:events");
const fs = require("node:fs");
const { test } = require("node:test");
const { setTimeout: sleep } = require("node:timers/promises");
const { connect, open } = require("../lib");
const { SMALL, newFolder, scriptOf, startServer } = require("./support");

const skip = !fs.existsSync(process.env.ASHLAR_SERVER ?? "") && "needs ashlar-server";

async function startBlockedHolder(folder) {
  const holder = spawn(process.execPath, ["-e", scriptOf(async (ashlar, location) => {
    await ashlar.connect(location);
    require("node:fs").writeSync(1, "ready");
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 60000);
  }, folder)]);
  await once(holder.stdout, "data");
  return holder;
}

test("a holder serves while its event loop is blocked, and is replaced when killed", async () => {
  const folder = newFolder();
  const holder = await startBlockedHolder(folder);
  const db = await connect(folder, SMALL);
  await assert.rejects(open(folder), /connect/);
  const sums = Array.from({ length: 500 }, () => db.increment("n"));
  await sums[0];
  holder.kill("SIGKILL");
  assert.deepEqual(await Promise.all(sums), sums.map((_, index) => index + 1));
  await db.close();
});

test("the calls that wait for a stopped holder fail together", async (t) => {
  const folder = newFolder();
  const holder = await startBlockedHolder(folder);
  t.after(() => holder.kill("SIGKILL"));
  let db;
  // A slow host may miss so short a timeout.
  while (!db) {
    db = await connect(folder, { ...SMALL, replyTimeout: 300 })
      .catch((error) => assert.equal(error.cause.code, "ASHLAR_BUSY"));
  }
  holder.kill("SIGSTOP");
  const threads = `/proc/${holder.pid}/task`;
  const isStopped = (id) => fs.readFileSync(`${threads}/${id}/stat`, "utf8").includes(") T ");
  const hasStopped = async () => fs.readdirSync(threads).every(isStopped);
  while (!await hasStopped().catch(() => holder.exitCode !== null)) await sleep(1);
  const calls = [() => db.get("n"), () => db.increment("n"), () => db.put("k", "v")];
  const results = await Promise.allSettled(Array.from({ length: 90 }, (_, i) => calls[i % 3]()));
  for (const { reason } of results) assert.equal(reason.code, "ASHLAR_BUSY");
  assert.ok(results.filter(({ reason }) => /not sent.*no answer/.test(reason.message)).length > 80);
  holder.kill("SIGKILL");
  await once(holder, "exit");
  assert.equal(await db.increment("n"), 1);
  await db.close();
});

test("a server with TLS and a password, and its collections", { skip }, async () => {
  const [key, certificate, password] = [newFolder(), newFolder(), newFolder()];
  execFileSync("openssl", ["req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=test",
    "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", key, "-out", certificate],
  { stdio: "ignore" });
  fs.writeFileSync(password, "sesame");
  const server = await startServer(newFolder(), "--password-file", password,
    "--tls-cert-file", certificate, "--tls-key-file", key);
  const url = server.location.replace("//", "//default:sesame@");
  const db = await connect(new URL(url), { tlsCaFile: certificate, replyTimeout: 3000 });
  const feed = db.changes();
  execFileSync("redis-cli", ["--no-auth-warning", "--tls", "--cacert", certificate, "-u", url],
    { input: "HSET h f v\nRPUSH l b a\nSADD s a\nZADD z 1.5 a\n" });
  assert.deepEqual((await feed.next()).value.changes, [{ type: "collection", key: "h" }]);
  assert.deepEqual(await db.hasMany(["h", "x"]), [true, false]);
  assert.doesNotMatch(db.location, /sesame/);
  assert.deepEqual(await Promise.all([..."hlszx"].map((name) => db.getCollection(name))),
    [new Map([["f", "v"]]), ["b", "a"], new Set("a"), new Map([["a", 1.5]]), undefined]);
  await assert.rejects(connect(server.location, { tlsCaFile: certificate, password: "wrong" }),
    /wrong user or password/);
  await server.close();
  await assert.rejects(db.get("k"), /refused/);
  await db.close();
});

test("a feed gives a value above the reply limit in pieces", { skip }, async () => {
  const server = await startServer(newFolder(), "--client-memory", "4M");
  const db = await connect(server.location);
  const feed = db.changes();
  const size = (2 << 20) - 50;
  execFileSync("redis-cli", ["-u", server.location],
    { input: `ASH.UPGRADE RAISE\nSETRANGE k ${size - 1} x\n` });
  let whole = Buffer.alloc(0);
  for await (const { changes: [{ value, ...piece }], more } of feed) {
    assert.deepEqual(piece, { type: "piece", key: "k", offset: whole.length, size });
    whole = Buffer.concat([whole, value]);
    if (!more) break;
  }
  assert.equal(whole.indexOf("x"), size - 1);
  await db.close();
  await server.close();
});

test("a frozen server holds neither libuv's pool nor the event loop", { skip }, async () => {
  const server = await startServer(newFolder());
  const db = await connect(server.location, { valueEncoding: "json" });
  await db.put("k", { n: 1 });
  const [snapshot, begun] = [db.snapshot(), db.iterator()];
  await begun.next();
  server.process.kill("SIGSTOP");
  const feed = db.changes({ defer: true });
  const calls = [() => db.get("k"), async () => (await db.values().all())[0],
    () => db.transaction((transaction) => transaction.get("k")),
    async () => ({ n: await db.countWhere("", "n = 1") })];
  const results = Promise.all(Array.from({ length: 20 }, (_, i) => calls[i % 4]()));
  const closed = Promise.all([snapshot.close(), begun.close()]);
  await sleep(100);
  await fs.promises.readFile(__filename);
  server.process.kill("SIGCONT");
  assert.deepEqual(await results, Array(20).fill({ n: 1 }));
  await Promise.all([closed, db.put("later", 1)]);
  assert.equal((await feed.next()).value.changes[0].key, "later");
  await db.close();
  await server.close();
});

test("gets that share a round trip keep their own outcomes", { skip }, async () => {
  const server = await startServer(newFolder());
  const db = await connect(`${server.location}?password=`);
  assert.equal(db.location, server.location);
  const keys = Array.from({ length: 3000 }, (_, i) => String(i));
  await db.batch(keys.map((key) => ({ type: "put", key, value: key })));
  const [values] = await Promise.all([Promise.all(keys.map((key) => db.get(key))), db.del("7")]);
  assert.deepEqual(values, keys);
  execFileSync("redis-cli", ["-u", server.location, "HSET", "h", "f", "v"]);
  const outcomes = await Promise.all([..."12h73"].map((key) => db.get(key).catch((e) => e.code)));
  assert.deepEqual(outcomes, ["1", "2", "ASHLAR_WRONG_TYPE", undefined, "3"]);
  await db.close();
  await server.close();
});

test("iterators outlast a holder that closes", async () => {
  const holder = await connect(newFolder(), SMALL);
  const db = await connect(holder.location, SMALL);
  const keys = ["", ...Array.from({ length: 3000 }, (_, i) => String(1000 + i))];
  await db.batch(keys.map((key) => ({ type: "put", key, value: key })));
  const [begun, unread] = [db.keys({ reverse: true }), db.keys()];
  const last = await begun.next();
  await holder.close();
  assert.deepEqual(await unread.all(), keys);
  await db.clear();
  assert.deepEqual([last, ...await begun.all()].reverse(), keys);
  await db.close();
});
