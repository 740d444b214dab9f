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
import { members } from "../lib/json";
import { checkPath, eachItem, orderedFields } from "./fields";

const MOST_COLUMNS = 40;
const AGGREGATE = /^(count|sum|avg|min|max)(?:\s*\((.*)\)|\s+(.+?))??(?:\s+as\s+(\w+))?$/i;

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

async function aggregate({ prefix }: Query, item: string): Promise<Argument[]> {
  const [, name = "", inBrackets, afterSpace, alias] = AGGREGATE.exec(item) ?? [];
  const field = (inBrackets ?? afterSpace ?? "").trim();
  const naming = alias ? ["AS", alias] : [];
  if (name.toLowerCase() === "count") {
    if (["", "*", "1"].includes(field)) return ["COUNT", ...naming];
    throw new Error(
      `Cannot compute "${item}": count takes no field. To count the documents that have one, ` +
        `use count with a filter such as: ${field.split(" ").at(-1)} is not null`,
    );
  }
  if (!field)
    throw new Error(`Cannot compute "${item}". Use count, or sum, avg, min or max with a field.`);
  await checkPath(prefix, field);
  return [name, field, ...naming];
}

const each = (keyword: string, { prefix }: Query, text: string, suffix = "") =>
  eachItem(text, async (path) => {
    await checkPath(prefix, path);
    return [keyword, path.endsWith(suffix) ? path : path + suffix];
  });
const targetOf = (query: Query) => [fromEscaped(query.prefix), query.filter];

const findOptions = async (query: Query) => [
  ...(await orderedFields("SORTBY", query.prefix, query.sort)),
  ...(await each("FIELD", query, query.fields)),
  ...["LIMIT", query.limit],
];

async function commandOf(query: Query): Promise<Command> {
  if (query.mode === "Find") return ["ASH.FIND", ...targetOf(query), ...(await findOptions(query))];
  const counts = query.mode === "Count by";
  return [
    "ASH.GROUP",
    ...targetOf(query),
    ...(await each("BY", query, query.by, counts ? "[*]" : "")),
    ...(await eachItem(counts ? "" : query.compute, (item) => aggregate(query, item))),
    "LIMIT",
    query.limit,
  ];
}

export interface Result {
  columns: string[];
  omittedColumns: number;
  /** The cells are JSON texts. A group has no key. */
  rows: { key?: Bytes; cells: Map<string, string> }[];
  next?: Bytes;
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
    next: token === null ? undefined : asBytes(token),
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
