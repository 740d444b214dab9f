// Turns the query form into commands, and their replies into a table.
import { type Bytes, fromEscaped } from "../lib/bytes";
import {
  type Argument,
  type Command,
  asArray,
  asBytes,
  asText,
  chunks,
  run,
} from "../lib/commands";
import { request } from "../lib/http";
import { members } from "../lib/json";

const MOST_COLUMNS = 40;
const AGGREGATE = /^(count|sum|avg|min|max)(?:\s*\((.*)\)|\s+(.+))?$/i;

export const BLANK_QUERY = {
  mode: "Find",
  prefix: "",
  filter: "",
  sort: "",
  fields: "",
  by: "",
  compute: "",
  limit: "100",
};
export type Query = typeof BLANK_QUERY;

interface Arguments {
  filter?: string;
  sort?: string;
}

interface Checked {
  /** The parser's message with its line breaks, which an error reply cannot have. */
  problem: string | null;
  /** Each path with ASC or DESC. */
  sort?: [string, string][];
}

/** Has the server read the arguments. */
export const check = async (given: Arguments) =>
  JSON.parse(await request("filter", { filter: "", ...given })) as Checked;

const fieldsOf = async (text: string) => (text && (await check({ sort: text })).sort) || [];

/** With SORTBY, "age desc, name" gives SORTBY age DESC SORTBY name ASC. */
export const orderedFields = async (keyword: string, text: string): Promise<Argument[]> =>
  (await fieldsOf(text)).flatMap((field) => [keyword, ...field]);

function aggregate(item: string): Argument[] {
  const [, name = "", inBrackets, afterSpace] = AGGREGATE.exec(item) ?? [];
  if (name.toLowerCase() === "count") return ["COUNT"];
  const field = inBrackets ?? afterSpace;
  if (!field)
    throw new Error(`Cannot compute "${item}". Use count, or sum, avg, min or max with a field.`);
  return [name, field.trim()];
}

const each = async (keyword: string, text: string, suffix = "") =>
  (await fieldsOf(text)).flatMap(([path]) => [keyword, path + suffix]);
const targetOf = (query: Query) => [fromEscaped(query.prefix), query.filter];

const findOptions = async (query: Query) => [
  ...(await orderedFields("SORTBY", query.sort)),
  ...(await each("FIELD", query.fields)),
  ...["LIMIT", query.limit],
];

async function commandOf(query: Query): Promise<Command> {
  if (query.mode === "Find") return ["ASH.FIND", ...targetOf(query), ...(await findOptions(query))];
  const counts = query.mode === "Count by";
  return [
    "ASH.GROUP",
    ...targetOf(query),
    ...(await each("BY", query.by, counts ? "[*]" : "")),
    ...(await fieldsOf(counts ? "count" : query.compute)).flatMap(([item]) => aggregate(item)),
    "LIMIT",
    query.limit,
  ];
}

export interface Result {
  columns: string[];
  omittedColumns: number;
  /** The cells are JSON texts. A group has no key. */
  rows: { key?: Bytes; cells: Map<string, string> }[];
  next: Bytes | null;
}

const cellsOf = (json: string) => members(json) ?? new Map([["$", json]]);

export async function readResult(query: Query, after: Bytes | null): Promise<Result> {
  const [token, items] = asArray(
    await run([...(await commandOf(query)), ...(after ? ["AFTER", after] : [])]),
  );
  const rows =
    query.mode === "Find"
      ? chunks(asArray(items), 2).map(([key, json]) => ({
          key: asBytes(key),
          cells: cellsOf(asText(json)),
        }))
      : asArray(items).map((json) => ({ cells: cellsOf(asText(json)) }));
  const names = [...new Set(rows.flatMap(({ cells }) => [...cells.keys()]))];
  const columns = names.slice(0, MOST_COLUMNS);
  return {
    columns,
    omittedColumns: names.length - columns.length,
    rows,
    next: token === null ? null : asBytes(token),
  };
}

export interface Step {
  step: string;
  details?: string;
  estimated_rows: number;
  rows: number;
  entries_read: number;
  documents_read: number;
  time_us: number;
  steps: Step[];
}

export interface Plan {
  plan: string;
  rows: number;
  documents_read: number;
  time_us: number;
  root: Step;
  /** These three are absent if the filter and sort have no fields. */
  documents_examined?: number;
  documents_sampled?: number;
  fields?: Record<string, { documents: number; types: Record<string, number> }>;
  shards?: (Plan & { shard: number })[];
}

/** Runs the query once more. For groups it is the plan that finds their documents. */
export async function readPlan(query: Query): Promise<Plan> {
  const options = query.mode === "Find" ? await findOptions(query) : [];
  return JSON.parse(
    asText(await run(["ASH.EXPLAIN", ...targetOf(query), "JSON", ...options])),
  ) as Plan;
}
