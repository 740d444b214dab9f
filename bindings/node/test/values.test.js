// A key or value is refused, or it comes back as it was.
"use strict";

const assert = require("node:assert/strict");
const { test } = require("node:test");
const { inspect } = require("node:util");
const { makeKey, splitKey } = require("../lib");
const { seededRandom, withDatabase } = require("./support");

const { Duration, Instant, PlainDate, PlainDateTime, PlainTime, ZonedDateTime } = globalThis.Temporal;
const INVALID = { code: "ASHLAR_INVALID_ARGUMENT" };
const JSON_VALUES = { valueEncoding: "json" };
const inDatabase = (name, body) => test(name, withDatabase(body, JSON_VALUES));
const order = (a, b) => (a < b ? -1 : Number(a > b));

// For each type: make() returns a value, read() restores one from what get() returns, and compare()
// is the language's order. Those without read() must be refused.
function typesOf({ random, pick }) {
  const sign = () => pick([1, -1]);
  const time = () => pick([random(2 ** 31) * 1000, random(2 ** 31) * 100_001, -random(2 ** 31) * 20_001]);
  const instant = () => Instant.fromEpochMilliseconds(time()).add({ nanoseconds: pick([0, random(1e6)]) });
  const zoned = () => instant().toZonedDateTimeISO(pick(["Europe/Rome", "UTC", "Asia/Kolkata"]));
  const same = (value) => value;
  const temporal = (Type, make) => ({ make, read: Type.from, compare: Type.compare });
  return [
    { make: () => null, read: same },
    { make: () => random(2) === 0, read: same, compare: order },
    { make: () => sign() * random(2 ** pick([4, 32, 53])), read: same, compare: order },
    { make: () => sign() * (1 + random(2 ** 32)) * 10 ** pick([-300, -9, 0, 8, 10, 11, 290]), read: same, compare: order },
    // Through String(), because a Number is returned if it has the same digits.
    { make: () => BigInt(sign() * random(2 ** 31)) * BigInt(random(2 ** pick([1, 24, 32]))) + 1n,
      read: (value) => BigInt(String(value)), compare: order },
    // The engine sorts by code point, and JavaScript by UTF-16 unit. They agree on these characters.
    { make: () => Array.from({ length: random(5) }, () => pick([..."aZ09é€🐄\0\n\"\\$."])).join(""),
      read: same, compare: order },
    { make: () => new Date(time()), read: (text) => new Date(text), compare: order },
    temporal(Instant, instant),
    { make: zoned, read: Instant.from, compare: ZonedDateTime.compare },
    temporal(PlainDate, () => zoned().toPlainDate()),
    temporal(PlainDateTime, () => zoned().toPlainDateTime()),
    temporal(PlainTime, () => zoned().toPlainTime()),
    { make: () => "🐄".slice(random(2)) + "🐄"[0], read: same },
    { make: () => new URL(`https://example.org/${random(99)}`), read: (text) => new URL(text) },
    { make: () => pick([NaN, Infinity, -Infinity, Object(NaN), Symbol("s"), () => {}, [undefined],
      new Array(1), new Date(NaN), new Date(26e13), new Date(-7e13),
      Instant.fromEpochMilliseconds(26e13), new PlainDate(10_000, 1, 1), Duration.from("PT1H")]) },
    { make: () => pick([new Set([1]), new Map([[1, 2]]), new WeakMap(), new WeakRef({}), Buffer.of(1),
      Uint8Array.of(1), Float64Array.of(1), new ArrayBuffer(1), new DataView(new ArrayBuffer(1)),
      new Blob(["a"]), Object.assign(new Error("e"), { code: 1 }), Promise.resolve(), [].values(), /a/,
      new URLSearchParams("a=1"), new Headers({ a: "1" }), new (class { get n() { return 1; } })()]) },
  ];
}

// Returns { value, isRefused, check(returned) }.
function sampleOf(types, generator, depth) {
  const { random, pick } = generator;
  if (depth === 0 || random(3) === 0) {
    const { make, read, compare } = pick(types);
    const value = make();
    const check = (returned) => assert.ok(compare && value instanceof ZonedDateTime
      ? read(returned).equals(value.toInstant())
      : compare ? compare(read(returned), value) === 0 : String(read(returned)) === String(value),
    `${inspect(value)} came back as ${inspect(returned)}`);
    return { value, isRefused: !read, check };
  }
  const isArray = random(2) === 0;
  const members = Array.from({ length: random(4) }, (_, n) => [
    isArray ? String(n) : pick(["a", "é ", "__proto__", "constructor", "x.y"]) + (n || ""),
    sampleOf(types, generator, depth - 1)]);
  const entries = members.map(([name, member]) => [name, member.value]);
  const object = Object.fromEntries(entries);
  return {
    value: isArray ? Object.values(object)
      : Object.setPrototypeOf(object, pick([Object.prototype, null, class {}.prototype])),
    isRefused: members.some(([, member]) => member.isRefused),
    check(returned) {
      assert.deepEqual([Array.isArray(returned), Object.keys(returned)], [isArray, Object.keys(object)]);
      for (const [name, member] of members) member.check(returned[name]);
    },
  };
}

test("a value is refused, or comes back equal, is found and sorts", (t) => withDatabase(async (db) => {
  const generator = seededRandom(t);
  const types = typesOf(generator);
  for (let n = 0; n < 400; n++) {
    const { value, isRefused, check } = sampleOf(types, generator, 3);
    const write = generator.pick([() => db.put("d", { value }), async () => db.putSync("d", { value }),
      () => db.batch([{ type: "put", key: "d", value: { value } }]),
      () => db.update("d", { $set: { value } }, { upsert: true })]);
    if (isRefused) {
      await assert.rejects(write, INVALID, inspect(value));
      assert.equal(await db.has("d"), false);
      continue;
    }
    await write();
    check((await db.get("d")).value);
    check((await db.findOne("d", { value: { $eq: value } })).value.value);
    await db.del("d");
  }
  for (const [number, { make, compare }] of types.entries()) {
    if (!compare) continue;
    const prefix = `${number}:`;
    const rows = Array.from({ length: 30 }, (_, n) => ({ key: prefix + (10 + n), value: { v: make() } }));
    await db.batch(rows.map((row) => ({ type: "put", ...row })));
    rows.sort((a, b) => compare(a.value.v, b.value.v));
    const keysOf = async (filter) => (await db.find(prefix, filter, { sort: "v" }).all()).map(([key]) => key);
    const bound = generator.pick(rows).value.v;
    assert.deepEqual(await keysOf({}), rows.map(({ key }) => key), String(make));
    assert.deepEqual(await keysOf({ v: { $lt: bound } }),
      rows.filter(({ value }) => compare(value.v, bound) < 0).map(({ key }) => key), String(make));
  }
}, JSON_VALUES)());

inDatabase("a filter refuses what a document does", async (db) => {
  for (const value of [new Set([1]), new Map(), NaN, Buffer.of(1), new Date(26e13), undefined, /a/y]) {
    await assert.rejects(db.deleteWhere("", { a: { $in: [value] } }), INVALID);
  }
  await assert.rejects(db.put("k", { tags: new Set() }), /Set in 'tags'; write \[\.\.\.set\]/);
  await db.put("k", { absent: undefined });
  assert.deepEqual(await db.get("k"), {});
});

inDatabase("ordering by a number that is stored as text is refused", async (db) => {
  class Decimal {
    toJSON = () => "20.5";
  }
  await db.put("a", { price: JSON.rawJSON("100.00"), text: new Decimal() });
  await assert.rejects(db.countWhere("", { price: { $gt: new Decimal() } }), /Decimal.*rawJSON/);
  await assert.rejects(db.update("a", { $max: { price: new Decimal() } }), /Decimal.*rawJSON/);
  assert.equal(await db.countWhere("", { price: { $gt: JSON.rawJSON("20.0") }, text: new Decimal() }), 1);
});

inDatabase("a document has at most 256 levels", async (db) => {
  for (const wrap of [(a) => [a], (a) => ({ a }), (a) => ({ toJSON: () => ({ a }) })]) {
    const deepest = Array.from({ length: 256 }).reduce(wrap, new Date(0));
    await db.put("k", deepest);
    await assert.rejects(db.put("k", wrap(deepest)), /nested more than 256 deep/);
    assert.equal(await db.countWhere("k"), 1);
  }
});

test("text encodings refuse what has no text", withDatabase(async (db) => {
  const sublevel = db.sublevel("s");
  for (const data of [{ a: 1 }, Object.create(null), ["a", "b"], new Date(), Instant.fromEpochMilliseconds(0),
    new Map(), new ArrayBuffer(1), Promise.resolve(), new Error("e"), () => {}, Symbol("s"), "\ud83d"]) {
    for (const encoding of [undefined, "utf8", "utf-8", "buffer", "binary", "view", "hex", "base64"]) {
      for (const level of [db, sublevel]) {
        await assert.rejects(level.put("k", data, { valueEncoding: encoding }), INVALID);
        await assert.rejects(level.get(data, { keyEncoding: encoding }), INVALID);
      }
    }
  }
  await assert.rejects(db.put("k", Float32Array.of(1)), INVALID);
  await assert.rejects(db.put(NaN, "v"), INVALID);
  for (const [digits, valueEncoding] of [["0x12", "hex"], ["123", "hex"], ["a=b", "base64"]]) {
    await assert.rejects(db.put("k", digits, { valueEncoding }), INVALID);
  }
  assert.equal(await db.count(), 0);
  await db.put(new URL("https://example.org/"), 5n);
  assert.deepEqual(await db.iterator().all(), [["https://example.org/", "5"]]);
}));

test("bytes that are not UTF-8 stay bytes", withDatabase(async (db) => {
  const [a, b] = [Buffer.of(0xfe), Buffer.of(0xff, 0xf0, 0x9f, 0x90)];
  await using feed = db.changes();
  for (const level of [db, db.sublevel("s")]) {
    await level.batch().put(a, b).put(b, a).put("é\ufffd", new TextEncoder().encode("\ufeffé\ufffd")).write();
    assert.deepEqual([await level.get(a), level.getSync(b), await level.getMany([a, "é\ufffd"])],
      [b, a, [b, "\ufeffé\ufffd"]]);
    assert.deepEqual(await level.iterator().all(), [["é\ufffd", "\ufeffé\ufffd"], [a, b], [b, a]]);
    assert.deepEqual(await level.keys(a).all(), [a]);
    await assert.rejects(level.get(a, JSON_VALUES), { code: "LEVEL_DECODE_ERROR" });
  }
  assert.deepEqual((await feed.next()).value.changes.find(({ key }) => a.equals(Buffer.from(key))).value, b);
}));

test("a typed array keeps its bytes", withDatabase(async (db) => {
  const numbers = Float32Array.of(1.5, -2);
  for (const valueEncoding of ["buffer", "view"]) {
    await db.put("a", numbers, { valueEncoding });
    await db.batch().put("b", numbers, { valueEncoding }).write();
    assert.deepEqual(await db.values({ valueEncoding: "buffer" }).all(),
      [Buffer.from(numbers.buffer), Buffer.from(numbers.buffer)]);
  }
}));

inDatabase("an integer is a BigInt wherever a Number would lose digits", async (db) => {
  const id = 700000000000000123n;
  const others = { text: "700000000000000123", us: 1767225600000000, large: 1e20, power: 2 ** 60 };
  await using feed = db.changes();
  await db.put("d:1", { id, ...others });
  assert.match(await db.get("d:1", { valueEncoding: "utf8" }), /^\{"id":700000000000000123,/);
  assert.deepEqual(db.getSync("d:1"), { id, ...others });
  assert.deepEqual([await db.getPath("d:1", "id"), (await db.findOne("d:", { id })).value.id,
    (await db.distinct("d:", "id"))[0], [...(await db.countBy("d:", "id")).keys()][0],
    (await db.group("d:", { by: "id" }))[0].id, (await feed.next()).value.changes[0].value.id,
    (await db.updateOne("d:", {}, { $inc: { id: 0n } })).value.id], Array(7).fill(id));
  await db.put("n", '{"b":1, "a":700000000000000123}', { valueEncoding: "utf8" });
  assert.equal(await db.compareAndSet("n", { a: id + 1n, b: 1 }, 0), false);
  assert.equal(await db.compareAndSet("n", { a: id, b: 1 }, -id), true);
  assert.equal(await db.get("n"), -id);
});

inDatabase("Temporal instants are stored as Dates are, and durations are TTLs", async (db) => {
  const date = new Date("2026-05-04T06:00:00Z");
  const rome = ZonedDateTime.from("2026-05-04T08:00[Europe/Rome]");
  await db.put("job:1", { at: [date, rome, rome.toInstant()] });
  await db.put("job:2", { at: new Date("2026-05-04T07:00:00Z") });
  assert.deepEqual((await db.get("job:1")).at, Array(3).fill("2026-05-04T06:00:00.000Z"));
  assert.equal(await db.deleteWhere("job:", { at: { $lt: rome } }), 0);
  assert.deepEqual(splitKey(makeKey(rome, rome.toInstant())), [date, date]);

  const hour = Duration.from({ hours: 1 });
  const inAnHour = globalThis.Temporal.Now.instant().add(hour);
  for (const write of [() => db.put("k", 1, { ttl: hour }), () => db.expire("k", hour),
    () => db.expire("k", inAnHour), () => db.expire("k", inAnHour.toZonedDateTimeISO("Asia/Tokyo")),
    () => db.transaction((tx) => tx.batch().put("k", 1, { ttl: hour }).write(), { timeout: hour })]) {
    await db.put("k", 1);
    await write();
    assert.equal(Math.round(await db.ttl("k") / 600_000), 6);
  }
  await db.put("k", 1, { ttl: Duration.from({ weeks: 2 }) });
  assert.equal(Math.round(await db.ttl("k") / 86_400_000), 14);
  await assert.rejects(db.put("k", 1, { ttl: hour.negated() }), INVALID);
  await assert.rejects(db.expire("k", rome.toPlainDateTime()), INVALID);
});

test("transferring a scanned Buffer leaves its neighbours whole", withDatabase(async (db) => {
  await db.batch().put("a", "1").put("b", "2").write();
  for (const [[, a], [, b]] of [await db.iterator().all(), [...db.entriesSync()]]) {
    assert.throws(() => structuredClone(a, { transfer: [a.buffer] }), { name: "DataCloneError" });
    assert.deepEqual([String(a), String(b)], ["1", "2"]);
  }
}, { valueEncoding: "buffer" }));
