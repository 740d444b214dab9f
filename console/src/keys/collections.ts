// How each kind of collection is read in pages and changed.
import { type Bytes, decode, equal, toHex, utf8 } from "../lib/bytes";
import { type Command, type Reply, asArray, asBytes, asText, chunks, run } from "../lib/commands";
import { type Change, type Check, type Place, isUnchanged } from "./change";

export interface Row {
  /** The index in a list, or the ID in a stream. */
  id?: string;
  cells: Bytes[];
}

/** A command, and how to read its reply. `next` is the position of the following page. */
export type Reading = [Command, (reply: Reply) => { rows: Row[]; next?: string }];

export interface Collection {
  noun: [one: string, many: string];
  idColumn?: string;
  columns: string[];
  /** Whether a row has any number of groups of the columns. */
  repeatsColumns?: boolean;
  sizeCommand: string;
  start: string;
  page(key: Bytes, position: string, count: number): Reading;
  find(key: Bytes, wanted: Bytes): Reading;
  add(key: Bytes, cells: Bytes[]): Change;
  edit?(place: Place, old: Row, cells: Bytes[]): Change | Promise<Change>;
  remove(key: Bytes, old: Row): Change;
}

const isAbsent = (noun: string, command: Command, expected: Bytes | null = null): Check => ({
  command,
  expected,
  problem: `This ${noun} already exists.`,
});

const scan =
  (name: string, width: number): Collection["page"] =>
  (key, position, count) => [
    [name, key, position, "COUNT", count],
    (reply) => {
      const [cursor, items] = asArray(reply);
      const rows = chunks(asArray(items).map(asBytes), width).map((cells) => ({ cells }));
      return { rows, next: cursor === "0" ? undefined : asText(cursor) };
    },
  ];

/** Asks for one more row than a page has, to learn whether another page follows. */
const byRank =
  (
    name: string,
    options: string[],
    rowOf: (item: Reply, rank: number) => Row,
  ): Collection["page"] =>
  (key, position, count) => {
    const first = Number(position);
    return [
      [name, key, first, first + count, ...options],
      (reply) => {
        const rows = asArray(reply).map((item, i) => rowOf(item, first + i));
        return { rows: rows.slice(0, count), next: rows[count] && String(first + count) };
      },
    ];
  };

const lookUp =
  (name: string): Collection["find"] =>
  (key, wanted) => [
    [name, key, wanted],
    (reply) => ({ rows: reply === null ? [] : [{ cells: [wanted, asBytes(reply)] }] }),
  ];

/** Adds the new name before it removes the old one, or the key could vanish with its expiry. */
function replaceNamed(kind: Collection, key: Bytes, old: Row, cells: Bytes[]): Change {
  const [added, removed] = [kind.add(key, cells), kind.remove(key, old)];
  if (equal(old.cells[0], cells[0])) return { checks: removed.checks, writes: added.writes };
  return {
    checks: [...removed.checks, ...added.checks],
    writes: [...added.writes, ...removed.writes],
  };
}

const hash: Collection = {
  noun: ["field", "fields"],
  columns: ["Field", "Value"],
  sizeCommand: "HLEN",
  start: "0",
  page: scan("HSCAN", 2),
  find: lookUp("HGET"),
  add: (key, [field, value]) => ({
    checks: [isAbsent("field", ["HEXISTS", key, field], utf8("0"))],
    writes: [["HSET", key, field, value]],
  }),
  // HSET removes a field's expiry, and a new name has none.
  async edit({ database, key }, old, cells) {
    const command = ["HPEXPIRETIME", key, "FIELDS", 1, old.cells[0]];
    const [expiresAt] = asArray(await run(command, database)).map(asText);
    const { checks, writes } = replaceNamed(hash, key, old, cells);
    const problem =
      "Another client has just changed the expiry of this field. Save again to keep it.";
    if (Number(expiresAt) > 0)
      writes[0] = ["HSETEX", key, "PXAT", expiresAt, "FIELDS", 1, ...cells];
    return { checks: [...checks, { command, expected: utf8(expiresAt), problem }], writes };
  },
  remove: (key, { cells: [field, value] }) => ({
    checks: [isUnchanged("field", ["HGET", key, field], value)],
    writes: [["HDEL", key, field]],
  }),
};

const set: Collection = {
  noun: ["member", "members"],
  columns: ["Member"],
  sizeCommand: "SCARD",
  start: "0",
  page: scan("SSCAN", 1),
  find: (key, wanted) => [
    ["SISMEMBER", key, wanted],
    (reply) => ({ rows: reply ? [{ cells: [wanted] }] : [] }),
  ],
  add: (key, [member]) => ({
    checks: [isAbsent("member", ["SISMEMBER", key, member], utf8("0"))],
    writes: [["SADD", key, member]],
  }),
  edit: ({ key }, old, cells) => replaceNamed(set, key, old, cells),
  remove: (key, { cells: [member] }) => ({
    checks: [
      {
        command: ["SISMEMBER", key, member],
        expected: utf8("1"),
        problem: "Another client has removed this member.",
      },
    ],
    writes: [["SREM", key, member]],
  }),
};

const zset: Collection = {
  noun: ["member", "members"],
  columns: ["Member", "Score"],
  sizeCommand: "ZCARD",
  start: "0",
  page: byRank("ZRANGE", ["WITHSCORES"], (pair) => ({ cells: asArray(pair).map(asBytes) })),
  find: lookUp("ZSCORE"),
  add: (key, [member, score]) => ({
    checks: [isAbsent("member", ["ZSCORE", key, member])],
    writes: [["ZADD", key, score, member]],
  }),
  edit: ({ key }, old, cells) => replaceNamed(zset, key, old, cells),
  remove: (key, { cells: [member, score] }) => ({
    checks: [isUnchanged("score", ["ZSCORE", key, member], score)],
    writes: [["ZREM", key, member]],
  }),
};

// There is no overwriting: after a push or pop, the index belongs to an unrelated element.
const isInPlace = (key: Bytes, { id = "", cells }: Row): Check => ({
  command: ["LINDEX", key, id],
  expected: cells[0],
  problem: "Another client has changed or moved this element since it was loaded.",
});

const list: Collection = {
  noun: ["element", "elements"],
  idColumn: "Index",
  columns: ["Value"],
  sizeCommand: "LLEN",
  start: "0",
  page: byRank("LRANGE", [], (item, rank) => ({ id: String(rank), cells: [asBytes(item)] })),
  find: (key, wanted) => [
    ["LINDEX", key, wanted],
    (reply) => ({
      rows: reply === null ? [] : [{ id: decode(wanted) ?? "", cells: [asBytes(reply)] }],
    }),
  ],
  add: (key, [value]) => ({ checks: [], writes: [["RPUSH", key, value]] }),
  edit: ({ key }, old, [value]) => ({
    checks: [isInPlace(key, old)],
    writes: [["LSET", key, old.id ?? "", value]],
  }),
  // No command removes by index, so the element first gets a value that no other has.
  remove(key, old) {
    const marker = `removed ${toHex(crypto.getRandomValues(new Uint8Array(16)))}`;
    return {
      checks: [isInPlace(key, old)],
      writes: [
        ["LSET", key, old.id ?? "", marker],
        ["LREM", key, 1, marker],
      ],
    };
  },
};

const entriesOf = (reply: Reply): Row[] =>
  asArray(reply)
    .map(asArray)
    .map(([id, fields]) => ({ id: asText(id), cells: asArray(fields).map(asBytes) }));

const stream: Collection = {
  noun: ["entry", "entries"],
  idColumn: "ID",
  columns: ["Field", "Value"],
  repeatsColumns: true,
  sizeCommand: "XLEN",
  start: "+",
  page: (key, position, count) => [
    ["XREVRANGE", key, position, "-", "COUNT", count + 1],
    (reply) => {
      const rows = entriesOf(reply);
      return { rows: rows.slice(0, count), next: rows[count]?.id };
    },
  ],
  find: (key, id) => [
    ["XRANGE", key, id, id, "COUNT", 50],
    (reply) => ({ rows: entriesOf(reply) }),
  ],
  add: (key, cells) => ({ checks: [], writes: [["XADD", key, "*", ...cells]] }),
  remove: (key, { id = "" }) => ({ checks: [], writes: [["XDEL", key, id]] }),
};

/** By the reply of TYPE. */
export const COLLECTIONS: Record<string, Collection | undefined> = {
  hash,
  list,
  set,
  zset,
  stream,
};
