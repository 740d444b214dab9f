// Runs Redis commands through the admin port, and reads their replies.
import { type Bytes, decode, fromBase64, toBase64, utf8 } from "./bytes";
import { request } from "./http";

export type Argument = string | number | Bytes;
export type Command = Argument[];
export type Reply =
  | null
  | boolean
  | number
  | string
  | Reply[]
  | { number: string }
  | { base64: string }
  | { map: [Reply, Reply][] }
  | { error: string };

/** An error reply: its first word, which programs read, and the rest, which people read. */
export class CommandError extends Error {
  readonly code: string;
  readonly detail: string;

  constructor(text: string) {
    super(text);
    [this.code] = text.split(" ", 1);
    this.detail = text.slice(this.code.length + 1);
  }
}

export const isDenied = (error: unknown) =>
  error instanceof CommandError && error.code === "NOPERM";

const isObject = (reply: Reply) => typeof reply === "object" && reply !== null;
export const isError = (reply: Reply) => isObject(reply) && "error" in reply;

/** Throws an error reply, and returns any other. */
export function checked(reply: Reply): Reply {
  if (isError(reply)) throw new CommandError(reply.error);
  return reply;
}

function encoded(argument: Argument) {
  if (typeof argument !== "object") return String(argument);
  return decode(argument) ?? { base64: toBase64(argument) };
}

/** One pipeline, whose error replies are returned. */
export async function pipeline(
  commands: Command[],
  database = 0,
  stop?: AbortSignal,
): Promise<Reply[]> {
  const all = database === 0 ? commands : [["SELECT", database], ...commands];
  const body = { commands: all.map((words) => words.map(encoded)) };
  const text = await request("commands", body, undefined, stop);
  const { replies } = JSON.parse(text) as { replies: Reply[] };
  if (database !== 0) checked(replies.shift() ?? null);
  return replies;
}

export const runAll = async (commands: Command[], database = 0) =>
  (await pipeline(commands, database)).map(checked);

export const run = async (command: Command, database = 0) => (await runAll([command], database))[0];

/** As run(), but SELECT is tried first: after its refusal, a pipeline goes on in database 0. */
export async function write(command: Command, database: number): Promise<Reply> {
  if (database !== 0) await run(["SELECT", database]);
  return run(command, database);
}

export function asText(reply: Reply): string {
  if (!isObject(reply)) return reply === null ? "" : String(reply);
  return "number" in reply ? reply.number : new TextDecoder().decode(asBytes(reply));
}

export function asBytes(reply: Reply): Bytes {
  if (!isObject(reply) || "number" in reply) return utf8(asText(reply));
  if ("base64" in reply) return fromBase64(reply.base64);
  throw new Error("The server sent an unexpected reply.");
}

export const asNumber = (reply: Reply) => Number(asText(reply));
export const asArray = (reply: Reply) => (Array.isArray(reply) ? reply : []);

export const asRecord = (reply: Reply): Record<string, Reply> =>
  isObject(reply) && !Array.isArray(reply) && "map" in reply
    ? Object.fromEntries(reply.map.map(([name, value]) => [asText(name), value]))
    : {};

export const chunks = <T>(items: T[], length: number): T[][] =>
  Array.from({ length: Math.ceil(items.length / length) }, (_, i) =>
    items.slice(i * length, (i + 1) * length),
  );
