// What a Redis connection remembers between commands. Each request gets a new one, so modes such as
// SELECT are sent again, and the commands of MULTI are held back until EXEC.
import type { Bytes } from "../lib/bytes";
import { type Reply, checked, isError, pipeline } from "../lib/commands";
import { quoted } from "./quoting";

/** Each command, and the mode that it sets. */
const MODES = new Map([
  ["SELECT", "database"],
  ["ASH.SHARD", "shard"],
  ["READONLY", "reads"],
  ["READWRITE", "reads"],
  ["CLIENT SETNAME", "name"],
]);
const NEEDS_CONNECTION =
  /^((UN)?WATCH|ASKING|ASH\.(BEGIN|COMMIT|ROLLBACK|SAVEPOINT)|CLIENT (SETINFO|CACHING|NO-EVICT|NO-TOUCH))$/;

function nameOf(words: Bytes[]): string {
  const [first, second = ""] = words.slice(0, 2).map((word) => quoted(word).toUpperCase());
  return first === "CLIENT" ? `${first} ${second}` : first;
}

function refusalOf(name: string, isQueued: boolean): string | undefined {
  if (name === "AUTH") return "To change the user, use the button beside its name.";
  if (NEEDS_CONNECTION.test(name)) {
    return (
      `${name} needs a lasting connection, and here each command gets a new one. ` +
      "Use MULTI and EXEC, a script, or a Redis client."
    );
  }
  if (isQueued && (name === "MULTI" || MODES.has(name))) return `${name} cannot be queued here.`;
  return undefined;
}

export class Connection {
  private readonly modes = new Map<string, Bytes[]>();
  private queue: Bytes[][] | null = null;
  private isAborted = false;

  get prompt(): string {
    const [database = "0", shard = "none"] = ["database", "shard"].map(
      (mode) => this.modes.get(mode)?.map(quoted)[1],
    );
    const shardPart = shard.toLowerCase() === "none" ? "" : ` shard ${shard}`;
    return `db ${database}${shardPart}${this.queue ? " (TX)" : ""}>`;
  }

  /** Returns the replies to show. Throws for a command that cannot work here. */
  async run(words: Bytes[], signal: AbortSignal): Promise<Reply[]> {
    const name = nameOf(words);
    const refusal = refusalOf(name, this.queue !== null);
    if (refusal !== undefined) {
      this.isAborted = this.queue !== null;
      throw new Error(refusal);
    }
    if (this.queue) return this.runInTransaction(this.queue, name, words, signal);
    const mode = MODES.get(name);
    if (mode === undefined && name !== "MULTI") return this.send([words], signal);
    const [reply] = await pipeline([words], 0, signal);
    if (isError(reply)) return [reply];
    if (mode === undefined) this.queue = [words];
    else this.modes.set(mode, words);
    return [reply];
  }

  private async runInTransaction(
    queue: Bytes[][],
    name: string,
    words: Bytes[],
    signal: AbortSignal,
  ): Promise<Reply[]> {
    queue.push(words);
    if (name !== "EXEC" && name !== "DISCARD") return ["QUEUED"];
    const { isAborted } = this;
    this.queue = null;
    this.isAborted = false;
    if (name === "DISCARD") return ["OK"];
    if (isAborted) throw new Error("EXECABORT Transaction discarded because of previous errors.");
    const replies = await this.send(queue, signal);
    return [...replies.slice(0, -1).filter(isError), ...replies.slice(-1)];
  }

  private async send(commands: Bytes[][], signal: AbortSignal): Promise<Reply[]> {
    const modes = [...this.modes.values()];
    // A pipeline goes on after an error, which could be in the wrong database.
    if (modes.length > 0) (await pipeline(modes, 0, signal)).forEach(checked);
    return (await pipeline([...modes, ...commands], 0, signal)).slice(modes.length);
  }
}
