// Turns typed lists of fields into the arguments of commands.
import { fromEscaped } from "../lib/bytes";
import { type Argument, asArray, run } from "../lib/commands";
import { request } from "../lib/http";

// Paths that hold no second name, direction or operator. The server parses a JSONPath.
const PLAIN_PATH = /^(\$[.[].*|([\p{L}\p{M}\p{N}_.@$-]|\[[^\]]*\])+)$/u;

interface Checked {
  /** The parser's message with its line breaks, which an error reply cannot have. */
  problem: string | null;
  /** Each path with ASC or DESC. */
  sort?: [string, string][];
}

/** Has the server read the arguments. */
export const check = async (given: { filter?: string; sort?: string }) =>
  JSON.parse(await request("filter", { filter: "", ...given })) as Checked;

const split = async (text: string) => (text && (await check({ sort: text })).sort) || [];

/**
 * Throws if the path is odd, such as "size:1" or "section size", and no document has it. The server
 * takes such an argument for one name, but in a typed list it is more likely a slip.
 */
export async function checkPath(prefix: string, path: string) {
  const name = path.replace(/^[-+]|\[\*\]$/g, "");
  if (PLAIN_PATH.test(name)) return;
  const quoted = `$[${JSON.stringify(name)}]`;
  const filter = JSON.stringify({ [name.startsWith("$") ? quoted : name]: { $exists: true } });
  const [, keys] = asArray(
    await run(["ASH.FIND", fromEscaped(prefix), filter, "KEYSONLY", "LIMIT", 1]),
  );
  if (asArray(keys).length > 0) return;
  throw new Error(
    `No document has a field '${name}'. Write names without quotes or expressions, and commas ` +
      `between them, as in: city, age desc. For a field of that name, write ${quoted}.`,
  );
}

/** With SORTBY, "age desc, name" gives SORTBY age DESC SORTBY name ASC. */
export async function orderedFields(
  keyword: string,
  prefix: string,
  text: string,
): Promise<Argument[]> {
  const fields = await split(text);
  for (const [path] of fields) await checkPath(prefix, path);
  return fields.flatMap((field) => [keyword, ...field]);
}

/** The arguments for each item of a list that has no directions. */
export async function eachItem(text: string, argumentsOf: (item: string) => Promise<Argument[]>) {
  const all: Argument[] = [];
  for (const [item, direction] of await split(text)) {
    if (direction === "DESC") {
      throw new Error(
        `Remove "desc" after ${item}. Only "Sort by" takes it, and groups come in ascending order.`,
      );
    }
    all.push(...(await argumentsOf(item)));
  }
  return all;
}
