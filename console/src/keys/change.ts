// Writes that happen only if what the user saw is still there.
//
// WATCH cannot span two requests, so a script compares and writes in one step. For a user who may
// not run scripts, a transaction repeats the comparison, which then at least reports a lost race.
import { type Bytes, concat, equal, utf8 } from "../lib/bytes";
import {
  type Argument,
  type Command,
  type Reply,
  asArray,
  asBytes,
  checked,
  isDenied,
  isError,
  pipeline,
  run,
} from "../lib/commands";

export interface Place {
  database: number;
  key: Bytes;
}

export interface Check {
  command: Command;
  /** The reply, or its only element, as asBytes() gives it; or null. */
  expected: Bytes | null;
  /** What to tell the user about any other reply. */
  problem: string;
  /** Whether the user may look at the other reply, and overwrite it. */
  canOverwrite?: boolean;
  /** Turns a reply into the text that the user sees. */
  readable?: (reply: Bytes) => Bytes;
}

export interface Change {
  checks: Check[];
  writes: Command[];
}

const APPLIED_LATE = "That happened while your change was sent, and yours was applied after it.";

export class Conflict extends Error {
  constructor(
    readonly check: Check,
    readonly found: Bytes | null,
    readonly wasApplied: boolean,
  ) {
    super(`${check.problem} ${wasApplied ? APPLIED_LATE : "Nothing was changed."}`);
  }
}

// ARGV has commands, each after its length and its expected reply: "=" and the text, "-" for
// null, or "w" for a write. Scores and times are compared as numbers. Returns 0 after the writes,
// or the number of the check that failed.
const SCRIPT = `
local steps, at = {}, 1
while at <= #ARGV do
  local last = at + 1 + tonumber(ARGV[at])
  local step = {expected = ARGV[at + 1], unpack(ARGV, at + 2, last)}
  if not redis.acl_check_cmd(unpack(step)) then return redis.error_reply('NOPERM ' .. step[1]) end
  steps[#steps + 1], at = step, last + 1
end
for number, step in ipairs(steps) do
  local reply = redis.pcall(unpack(step))
  if type(reply) == 'table' and reply.err then return reply end
  if step.expected ~= 'w' then
    local wanted = step.expected ~= '-' and step.expected:sub(2)
    if type(reply) == 'table' then reply = reply.ok or reply[1] end
    if wanted and reply and (type(reply) == 'number' or step[1] == 'ZSCORE') then
      wanted, reply = tonumber(wanted), tonumber(reply)
    end
    if reply ~= wanted then return number end
  end
end
return 0`;

function scriptArguments({ checks, writes }: Change): Argument[] {
  const mark = (expected: Bytes | null) => (expected ? concat([utf8("="), expected]) : "-");
  return [
    ...checks.flatMap(({ command, expected }) => [command.length, mark(expected), ...command]),
    ...writes.flatMap((command) => [command.length, "w", ...command]),
  ];
}

function compare(checks: Check[], replies: Reply[], wereApplied: boolean) {
  checks.forEach((check, i) => {
    const [reply = checked(replies[i])] = asArray(replies[i]);
    const found = reply === null ? null : asBytes(reply);
    const isSame =
      found && check.expected ? equal(found, check.expected) : found === check.expected;
    if (!isSame) throw new Conflict(check, found, wereApplied);
  });
}

async function applyInTransaction(database: number, { checks, writes }: Change) {
  const reads = checks.map(({ command }) => command);
  const replies = await pipeline([["MULTI"], ...reads, ...writes, ["EXEC"]], database);
  // If the user may not run MULTI either, the commands have run one by one.
  const results = isError(replies[0]) ? replies.slice(1, -1) : replies.map(checked).at(-1);
  compare(checks, asArray(results ?? null).map(checked), true);
}

/** Throws a Conflict if a check fails. */
export async function apply({ database, key }: Place, change: Change) {
  // This also fails before any write if the user may not select the database.
  const verify = async () => {
    const reads = change.checks.map(({ command }) => command);
    compare(change.checks, await pipeline(reads, database), false);
  };
  await verify();
  let failed: Reply;
  try {
    failed = await run(["EVAL", SCRIPT, 1, key, ...scriptArguments(change)], database);
  } catch (error) {
    if (!isDenied(error)) throw error;
    return applyInTransaction(database, change);
  }
  if (failed === 0) return;
  await verify();
  throw new Error("Another client is changing this key. Nothing was changed; try again.");
}

export const hasType = (key: Bytes, type: string): Check => ({
  command: ["TYPE", key],
  expected: utf8(type),
  problem:
    type === "none"
      ? "A key with this name already exists."
      : "This key has expired, or another client has deleted or replaced it.",
});

export const isUnchanged = (noun: string, command: Command, expected: Bytes): Check => ({
  command,
  expected,
  problem: `Another client has changed this ${noun} since it was loaded.`,
  canOverwrite: true,
});
