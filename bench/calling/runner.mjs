// Node's runner of bench/calls: each call through Ashlar and through node:sqlite.
//
//   ASHLAR_NODE_ADDON=… node bench/calling/runner.mjs FOLDER DOCUMENTS_FILE
//
// It prints "ready", and answers each line "SIDE CALL TIMES SEED" with "CPU_NS CHECKSUM".
import fs from "node:fs";
import path from "node:path";
import readline from "node:readline";
import { DatabaseSync } from "node:sqlite";
import { connect } from "./ashlar.mjs";

/** @typedef {() => number} Draw Gives the number of the next document. */
/** @typedef {Record<string, (draw: Draw) => number | Promise<number>>} Calls */

const PREFIX = "user:";
const [MANY_KEYS, PAGE_ROWS, BATCH_WRITES, LOAD_WRITES] = [20, 20, 100, 1000];

const [folder, documentsFile] = process.argv.slice(2);
/** @type {Buffer[]} Outside the JavaScript heap, whose collections would otherwise visit them. */
const pieces = [];
for await (const piece of fs.createReadStream(documentsFile)) pieces.push(piece);
const lines = Buffer.concat(pieces.splice(0));
const starts = [0];
for (let end; (end = lines.indexOf("\n", starts.at(-1))) >= 0;) starts.push(end + 1);
const total = starts.length - 1;

const keyOf = (i) => PREFIX + String(i).padStart(7, "0");
const emailOf = (i) => `user${i}@example.com`;
const cityOf = (i) => `city${i % 100}`;
const ageOf = (i) => 18 + (i % 60);
const documentOf = (i) => JSON.parse(lines.toString("utf8", starts[i], starts[i + 1]));
const several = (count, make) => Array.from({ length: count }, make);

// The CPU time of preparing a call, which is not that of the call.
let excludedNs = 0;

function cpuNs() {
  const { user, system } = process.cpuUsage();
  return (user + system) * 1000;
}

/** @type {<T>(prepare: () => T) => Promise<Awaited<T>>} */
async function untimed(prepare) {
  const before = cpuNs();
  const result = await prepare();
  excludedNs += cpuNs() - before;
  return result;
}

/** @type {any[]} The documents that the present loop writes, from its end. */
let toWrite = [];
const WRITES_PER_CALL = { set: 1, batch: BATCH_WRITES, feed: BATCH_WRITES };
const nextWrites = (count) => toWrite.splice(-count);

/** @returns {Promise<Calls>} */
async function ashlarCalls() {
  const db = await connect(path.join(folder, "ashlar"),
    { valueEncoding: "json", durability: "process" });
  const putAll = (users) =>
    db.batch(users.map((value) => ({ type: "put", key: keyOf(value.id), value })));
  await db.createIndex("email", { prefix: PREFIX, fields: ["email"], unique: true });
  await db.createIndex("city_score", { prefix: PREFIX, fields: ["city", "score"] });
  for (let i = 0; i < total; i += LOAD_WRITES) {
    await putAll(several(Math.min(LOAD_WRITES, total - i), (_, n) => documentOf(i + n)));
  }
  await db.compact();

  async function sumOfIds(entries) {
    let sum = 0;
    for await (const [, user] of entries) sum += user.id;
    return sum;
  }
  const visit = (key, options) => db.transaction(async (tx) => {
    const user = await tx.get(key);
    user.visits++;
    await tx.put(key, user);
    return user.visits;
  }, options);

  return {
    get: async (draw) => (await db.get(keyOf(draw()))).id,
    get_many: async (draw) => (await db.getMany(several(MANY_KEYS, () => keyOf(draw()))))
      .reduce((sum, user) => sum + user.id, 0),
    async set() {
      const user = toWrite.pop();
      await db.put(keyOf(user.id), user);
      return 1;
    },
    async batch() {
      await putAll(nextWrites(BATCH_WRITES));
      return BATCH_WRITES;
    },
    patch: async (draw) => Number(await db.update(keyOf(draw()), { $inc: { visits: 1 } })),
    find_one: async (draw) => (await db.findOne(PREFIX, { email: emailOf(draw()) })).value.id,
    async page(draw) {
      const entries =
        await db.find(PREFIX, { city: cityOf(draw()) }, { sort: "-score", limit: PAGE_ROWS }).all();
      return entries.reduce((sum, [, user]) => sum + user.id, 0);
    },
    scan: () => sumOfIds(db.iterator(PREFIX)),
    filter: (draw) => sumOfIds(db.find(PREFIX, { age: ageOf(draw()) })),
    count: () => db.count(PREFIX),
    count_where: (draw) => db.countWhere(PREFIX, { city: cityOf(draw()) }),
    async group() {
      const values = { count: { $count: {} }, score: { $sum: "score" } };
      const groups = await db.group(PREFIX, { by: "city", values });
      return groups.reduce((sum, { count, score }) => sum + count + score, 0);
    },
    transaction: (draw) => visit(keyOf(draw())),
    modify: async (draw) => (await db.modify(keyOf(draw()), (user) => void user.visits++)).visits,
    synced_transaction: (draw) => visit(keyOf(draw()), { durability: "disk" }),
    async feed() {
      const feed = await untimed(async () => {
        const opened = db.changes({ prefix: PREFIX });
        for (const user of nextWrites(BATCH_WRITES)) await db.put(keyOf(user.id), user);
        return opened;
      });
      let [sum, left] = [0, BATCH_WRITES];
      for await (const { changes } of feed) {
        for (const { value } of changes) sum += value.id;
        if ((left -= changes.length) <= 0) break;
      }
      return sum;
    },
  };
}

/** @type {(db: DatabaseSync, call: string) => void} */
function configureSqlite(db, call) {
  db.exec(`PRAGMA synchronous = ${call === "synced_transaction" ? "FULL" : "NORMAL"}`);
  db.exec(call !== "feed" ? "DROP TRIGGER IF EXISTS feed" : `CREATE TRIGGER IF NOT EXISTS feed
    AFTER UPDATE ON users BEGIN INSERT INTO changes (key, doc) VALUES (new.key, new.doc); END`);
}

/** @type {(db: DatabaseSync) => Calls} */
function sqliteCalls(db) {
  db.exec(`PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL; PRAGMA mmap_size = ${2 ** 34};
    CREATE TABLE users (key TEXT PRIMARY KEY, doc TEXT NOT NULL);
    CREATE UNIQUE INDEX email ON users (doc ->> 'email');
    CREATE INDEX city_score ON users (doc ->> 'city', doc ->> 'score');
    CREATE TABLE changes (sequence INTEGER PRIMARY KEY, key TEXT, doc TEXT)`);
  const sql = (text) => db.prepare(text, { returnArrays: true });
  const [begin, commit] = [sql("BEGIN IMMEDIATE"), sql("COMMIT")];
  const get = sql("SELECT doc FROM users WHERE key = ?");
  const getMany = sql(`SELECT doc FROM users WHERE key = ?${
    " UNION ALL SELECT doc FROM users WHERE key = ?".repeat(MANY_KEYS - 1)}`);
  const set =
    sql("INSERT INTO users VALUES (?, ?) ON CONFLICT (key) DO UPDATE SET doc = excluded.doc");
  const patch =
    sql("UPDATE users SET doc = json_set(doc, '$.visits', doc ->> 'visits' + 1) WHERE key = ?");
  const findOne = sql("SELECT key, doc FROM users WHERE doc ->> 'email' = ?");
  const page = sql(`SELECT key, doc FROM users WHERE doc ->> 'city' = ?
    ORDER BY doc ->> 'score' DESC LIMIT ${PAGE_ROWS}`);
  const scan = sql("SELECT key, doc FROM users");
  const filter = sql("SELECT key, doc FROM users WHERE doc ->> 'age' = ?");
  const count = sql("SELECT count(*) FROM users");
  const countWhere = sql("SELECT count(*) FROM users WHERE doc ->> 'city' = ?");
  const group = sql("SELECT doc ->> 'city', count(*), sum(doc ->> 'score') FROM users GROUP BY 1");
  const changes = sql("SELECT key, doc FROM changes WHERE sequence > ?");

  const put = (user) => set.run(keyOf(user.id), JSON.stringify(user));
  function putAll(users) {
    begin.run();
    users.forEach(put);
    commit.run();
  }
  for (let i = 0; i < total; i += LOAD_WRITES) {
    putAll(several(Math.min(LOAD_WRITES, total - i), (_, n) => documentOf(i + n)));
  }
  db.exec("ANALYZE; PRAGMA wal_checkpoint(TRUNCATE)");

  function sumOfIds(rows) {
    let sum = 0;
    for (const row of rows) sum += JSON.parse(row.at(-1)).id;
    return sum;
  }
  function visit(draw) {
    const key = keyOf(draw());
    begin.run();
    const user = JSON.parse(get.get(key)[0]);
    user.visits++;
    set.run(key, JSON.stringify(user));
    commit.run();
    return user.visits;
  }

  return {
    get: (draw) => JSON.parse(get.get(keyOf(draw()))[0]).id,
    get_many: (draw) => sumOfIds(getMany.all(...several(MANY_KEYS, () => keyOf(draw())))),
    set: () => Number(put(toWrite.pop()).changes),
    batch() {
      putAll(nextWrites(BATCH_WRITES));
      return BATCH_WRITES;
    },
    patch: (draw) => Number(patch.run(keyOf(draw())).changes),
    find_one: (draw) => JSON.parse(findOne.get(emailOf(draw()))[1]).id,
    page: (draw) => sumOfIds(page.all(cityOf(draw()))),
    scan: () => sumOfIds(scan.iterate()),
    filter: (draw) => sumOfIds(filter.iterate(ageOf(draw()))),
    count: () => count.get()[0],
    count_where: (draw) => countWhere.get(cityOf(draw()))[0],
    group: () => group.all().reduce((sum, [, people, score]) => sum + people + score, 0),
    transaction: visit,
    modify: visit,
    synced_transaction: visit,
    async feed() {
      await untimed(() => {
        db.exec("DELETE FROM changes");
        nextWrites(BATCH_WRITES).forEach(put);
      });
      return sumOfIds(changes.all(0));
    },
  };
}

/** @type {(call: Calls[string], name: string, times: number, seed: number) => Promise<string>} */
async function measure(call, name, times, seed) {
  let x = seed;
  const draw = () => (x = (x * 48271) % 2147483647) % total;
  toWrite = several(times * (WRITES_PER_CALL[name] ?? 0),
    (_, n) => Object.assign(documentOf(draw()), { visits: n + 1 })).reverse();
  let checksum = 0;
  excludedNs = 0;
  const before = cpuNs();
  for (let n = 0; n < times; n++) {
    const result = call(draw);
    checksum += typeof result === "number" ? result : await result;
  }
  return `${cpuNs() - before - excludedNs} ${checksum}`;
}

fs.mkdirSync(folder, { recursive: true });
const sqlite = new DatabaseSync(path.join(folder, "sqlite.db"));
const sides = { sqlite: sqliteCalls(sqlite), ashlar: await ashlarCalls() };
console.log("ready");
for await (const line of readline.createInterface({ input: process.stdin })) {
  const [side, name, times, seed] = line.split(" ");
  if (side === "sqlite") configureSqlite(sqlite, name);
  const call = sides[side][name];
  console.log(call ? await measure(call, name, Number(times), Number(seed)) : "unsupported");
}
