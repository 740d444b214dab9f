// The levels of the tree of prefixes, from ASH.TREE.
import type { Bytes } from "../lib/bytes";
import { asArray, asBytes, asNumber, asRecord, run } from "../lib/commands";
import { brief, count, sum } from "../lib/format";

// ASH.TREE divides more keys than this by their next byte.
const UNDIVIDED_KEYS = 100;

export interface KeyCount {
  keys: number;
  isExact: boolean;
}

export interface Branch extends KeyCount {
  name: Bytes;
  hasBranches: boolean;
}

export interface Level extends KeyCount {
  /** Without single keys, which the list shows. */
  branches: Branch[];
}

export const countText = ({ keys, isExact }: KeyCount) =>
  isExact ? count(keys) : `≈ ${brief(keys)}`;

export async function readLevel(
  database: number,
  prefix: Bytes,
  separator: string,
): Promise<Level> {
  const reply = await run(["ASH.TREE", prefix, "SEPARATOR", separator], database);
  const all = asArray(asRecord(reply).branches)
    .map(asRecord)
    .map(({ name, keys, exact, nested }) => ({
      name: asBytes(name),
      keys: asNumber(keys),
      isExact: Boolean(exact),
      hasBranches: Boolean(nested) || asNumber(keys) > UNDIVIDED_KEYS,
    }));
  const isSeparated = ({ name }: Branch) => name.at(-1) === separator.charCodeAt(0);
  // What all keys share up to the middle of a part would be a level with nothing to choose.
  if (all.length === 1 && all[0].keys > UNDIVIDED_KEYS && !isSeparated(all[0])) {
    return readLevel(database, all[0].name, separator);
  }
  return {
    keys: sum(all.map(({ keys }) => keys)),
    isExact: all.every(({ isExact }) => isExact),
    branches: all.filter(
      (branch) => branch.name.length > prefix.length && (branch.keys > 1 || isSeparated(branch)),
    ),
  };
}
