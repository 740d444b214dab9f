// Must compile under tsc --strict, as an ES module and as CommonJS. It is not run.
import type { AbstractLevel } from "abstract-level";
import {
  AshlarLevel, connect, makeKey, memory, open, restoreBackup, type Transaction,
} from "ashlar";

interface User {
  name: string;
  age: number;
}

export async function use(): Promise<unknown[]> {
  const db = await open<string, User>("shop", { valueEncoding: "json", durability: "process" });
  const level: AbstractLevel<any, string, User> = db;
  const alice = { name: "Alice", age: 30 };
  await db.put("user:1", alice, { ttl: 1000, sync: true });
  await db.batch([{ type: "put", key: "user:2", value: alice, ttl: 5 }, { type: "del", key: "a" }]);
  await db.batch().put("user:3", alice, { ttl: 5 }).del("a").write({ sync: true });
  await db.sublevel("names").put("a", "b");
  const user: User | undefined = db.getSync("user:1");
  const age: number | undefined = await db.transaction(
    async (tx: Transaction<string, User>) => (await tx.get("user:1"))?.age, { retries: 3 });
  await db.createIndex("by_age", { prefix: "user:", fields: ["-age", { name: 1 }] });
  for await (const [key, found] of db.find<User>("user:", { age: { $gt: 1 } }, { sort: "age" })) {
    db.putSync(key.toUpperCase(), found);
  }
  const first: User | undefined = (await db.findOne("user:", { age: 1 }))?.value;
  const counts: Map<string, number> = await db.countBy("user:", "name");
  const orders: Array<[string, { total: number }]> = await db.find<any>("order:").all();
  // @ts-expect-error: an age is a number
  (await db.findOne("user:"))?.value.age.toUpperCase();
  const mixed = await open<string, User | { title: string }>("mixed");
  const users: Array<[string, User]> = await mixed.find<User>("user:").all();
  await mixed.countWhere("", { $or: [{ title: /a/ }, { age: 1 }] });
  for await (const [, found] of (await open("text")).find("user:")) found.any.thing();
  // @ts-expect-error: a User has no such member
  (await db.updateOne("user:", {}, { age: 2 }))?.value.nmae;
  const entries: Array<[string, User]> = [...db.entriesSync({ gte: "user:" })];
  const groups = await db.group("user:", { by: "name", values: { mean: { $avg: "age" } } });
  await (await memory<string, number>({ sizeLimit: 2 ** 24, valueEncoding: "json" })).put("n", 1);
  const taken: Date = (await restoreBackup("backups", "restored")).takenAt;
  const bytes: number = await db.approximateSize("user:", "user;");
  for await (const { changes } of db.changes({ prefix: "user:", after: db.changes().token })) {
    for (const change of changes) if (change.type === "put") db.putSync(change.key, change.value);
    // @ts-expect-error: only a put has a value
    changes[0].value;
  }
  await using feed = db.outside().changes();
  await db.outside().put(makeKey("user", Temporal.Now.instant()), alice,
    { ttl: Temporal.Duration.from({ hours: 1 }) });
  await db.expire(feed.token, Temporal.Now.zonedDateTimeISO());

  // @ts-expect-error: a date has no zone
  await db.expire("user:1", Temporal.Now.plainDateISO());
  // @ts-expect-error: the value is not a User
  db.putSync("user:1", 5);
  // @ts-expect-error: there is no such durability
  new AshlarLevel("shop", { durability: "none" });
  // @ts-expect-error: a deletion needs a filter
  await db.deleteWhere("user:");
  await db.deleteWhere("user:", {}, { inBatches: true, job: "all", progress: (n) => n.toFixed() });
  return [level, orders, users, first, counts, user, age, entries, groups, taken, bytes];
}

interface Parcel {
  to: { city: string; zip?: number };
  state: "created" | "delivered";
  depot: number;
  due: string;
  tags: string[];
  items: Array<{ sku: string; count: number }>;
  labels: Record<string, string>;
  parts?: Parcel[];
}

export async function useFields(): Promise<unknown[]> {
  const db = await connect<string, Parcel>("parcels", { valueEncoding: "json" });
  await db.createIndex("late", { fields: ["depot", "-due"], where: { state: "created" } });
  const late = await db.find("parcel:", {
    "depot": { $in: [7, 8] }, "due": { $lt: new Date() }, "state": { $ne: "delivered" },
    "to.city": /^O/, "tags": "fragile", "items": { $elemMatch: { count: { $gt: 1 } } },
    "items.0.sku": "a", "labels.colour": "red", "$or": [{ "to.zip": null }, { "parts.depot": 1 }],
  }, { sort: ["-due", { "to.city": 1 }], fields: ["to.city"], limit: 20 }).all();
  const city: string = late[0][1].to.city;
  await db.update("parcel:1", { to: { zip: null }, state: "delivered" });
  await db.updateWhere("parcel:", "depot = 7",
    { $inc: { "items.$[].count": 1 }, $push: { tags: { $each: ["a"], $slice: -5 } } });
  const changed: Parcel | undefined = await db.modify("parcel:1", (parcel) => parcel.depot++);

  // @ts-expect-error: a misspelt field
  db.find("parcel:", { depto: 7 });
  // @ts-expect-error: a misspelt path
  db.find("parcel:", { $or: [{ "to.ctiy": "Oslo" }] });
  // @ts-expect-error: a depot is a number
  await db.countWhere("parcel:", { depot: { $gt: "7" } });
  // @ts-expect-error: there is no such state
  await db.deleteWhere("parcel:", { state: "lost" });
  // @ts-expect-error: a misspelt sort
  await db.findPage("parcel:", {}, { sort: "-deu", limit: 1 });
  // @ts-expect-error: a misspelt index
  await db.createIndex("late", { fields: ["deu"] });
  // @ts-expect-error: a city is no number
  await db.update("parcel:1", { $inc: { "to.city": 1 } });
  // @ts-expect-error: a misspelt member
  await db.update("parcel:1", { to: { ctiy: "Oslo" } });
  // @ts-expect-error: a misspelt member
  await db.modify("parcel:1", (parcel) => parcel.depto++);
  return [city, changed];
}
