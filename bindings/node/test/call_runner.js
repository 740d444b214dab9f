// Runs the lines of tests/calls/cases.jsonl from standard input.
//
//   node call_runner.js open|connect TARGET [transaction]
"use strict";

const fs = require("node:fs");
const ashlar = require("../lib");

const ms = (seconds) => seconds && seconds * 1000;
const nothing = () => null;
const pair = (found) => found && [found.key, found.value];
const rounded = (left) => (left === Infinity ? null : Math.round(left / 50_000) * 50);

const DATA_CALLS = {
  set: (db, { key, value, ttl }) => db.put(key, value, { ttl: ms(ttl) }),
  add: (db, { prefix, value, ttl }) => db.add(prefix, value, { ttl: ms(ttl) }),
  insert: (db, { key, value, ttl }) => db.insert(key, value, { ttl: ms(ttl) }),
  get: (db, { key }) => db.get(key),
  get_many: (db, { keys }) => db.getMany(keys),
  exists: (db, { key }) => db.has(key),
  delete: (db, { key }) => db.del(key),
  delete_range: (db, { start, stop }) => db.clear({ gte: start, lt: stop }),
  increment: (db, { key, amount }) => db.increment(key, amount),
  compare_and_set: (db, { key, expected, desired }) => db.compareAndSet(key, expected, desired),
  ttl: (db, { key }) => db.ttl(key).then(rounded),
  expire: (db, { key, ttl }) => db.expire(key, ms(ttl)).then(nothing),
  persist: (db, { key }) => db.persist(key).then(nothing),
  keys: (db, range) => db.keys(range).all(),
  items: (db, range) => db.iterator(range).all(),
  range: (db, { start, stop }) => db.iterator({ gte: start, lt: stop }).all(),
  count: (db, { prefix }) => db.count(prefix),
  get_path: (db, { key, path }) => db.getPath(key, path),
  patch: (db, { key, update, upsert, ttl }) =>
    db.update(key, update, { upsert, ttl: ms(ttl) }).then(nothing),
  find: (db, { prefix, where, ...options }) => db.find(prefix, where, options).all(),
  find_one: (db, { prefix, where, sort }) => db.findOne(prefix, where, { sort }).then(pair),
  count_where: (db, { prefix, where }) => db.countWhere(prefix, where),
  count_by: async (db, { prefix, field, where, ...options }) =>
    [...await db.countBy(prefix, field, where, options)],
  distinct: (db, { prefix, field, where, ...options }) => db.distinct(prefix, field, where, options),
  group: (db, { prefix, by, where, ...options }) => db.group(prefix, { by }, where, options),
  explain: async (db, { prefix, where }) => (await db.explain(prefix, where)).plan.plan,
  update_one: (db, { prefix, where, update, sort }) =>
    db.updateOne(prefix, where, update, { sort }).then(pair),
  update_where: (db, { prefix, where, update }) => db.updateWhere(prefix, where, update),
  delete_where: (db, { prefix, where }) => db.deleteWhere(prefix, where),
};
const OTHER_CALLS = {
  new_id: () => ashlar.newId(),
  words: (_, { text }) => ashlar.words(text),
  create_index: (db, { name, exist_ok: ifNotExists, ...options }) =>
    db.createIndex(name, { ...options, ifNotExists }),
  drop_index: (db, { name }) => db.dropIndex(name),
  rebuild_index: (db, { name }) => db.rebuildIndex(name),
  indexes: async (db) => (await db.indexes()).map(({ name }) => name),
};


async function outcomeOf(db, { call, arguments: given }, inTransaction) {
  const method = DATA_CALLS[call] ?? OTHER_CALLS[call];
  if (method === undefined) return { lacks: true };
  try {
    const joins = inTransaction && call in DATA_CALLS;
    return { result: await (joins ? db.transaction((tx) => method(tx, given)) : method(db, given)) ?? null };
  } catch ({ code, index }) {
    return { error: code.replace("ASHLAR_", "").replace("_", " ").toLowerCase(), index };
  }
}

async function main(how, target, inTransaction) {
  const options = { valueEncoding: "json" };
  const db = await (how === "memory" ? ashlar.memory(options) : ashlar[how](target, options));
  for (const line of fs.readFileSync(0, "utf8").trim().split("\n")) {
    console.log(JSON.stringify(await outcomeOf(db, JSON.parse(line), inTransaction)));
  }
  await db.close();
}

main(...process.argv.slice(2));
