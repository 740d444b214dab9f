// The command line's transcript and history. They outlast a change of view, but not the login.
import type { ComponentChildren } from "preact";
import type { Bytes } from "../lib/bytes";
import { isError } from "../lib/commands";
import { plural } from "../lib/format";
import { Unreachable, session } from "../lib/http";
import { asError } from "../lib/load";
import { Store } from "../lib/store";
import { Stored } from "../ui/stored";
import { Connection } from "./connection";
import { quoted, splitWords } from "./quoting";
import { drawReply, failure } from "./reply_lines";

const HISTORY_KEY = "ashlar-history";
const MAXIMUM_ENTRIES = 100;
const MAXIMUM_REMEMBERED_LENGTH = 10_000;
const ECHOED_BYTES = 2000;
const HAS_SECRET = /\b(auth2?|acl\W+setuser|masterauth|requirepass)(["']?\s|$)/i;
const IS_REPORT =
  /^(INFO|LOLWUT|CLIENT (LIST|INFO)|(ASH\.)?CLUSTER (INFO|NODES|STATUS)|ASH\.EXPLAIN|\w+ DOCTOR|LATENCY GRAPH)\b/i;

let lastEntryId = 0;

export class Terminal {
  readonly connection = new Connection();
  readonly entries = new Store<ComponentChildren[]>([]);
  /** Set while commands run. */
  readonly running = new Store<AbortController | null>(null);
  /** Oldest first. */
  history = JSON.parse(sessionStorage.getItem(HISTORY_KEY) ?? "[]") as string[];

  /** Runs each line, up to the first error. Throws, and runs none, if one is malformed. */
  submit(text: string) {
    const lines = text.split("\n").map((line) => ({ line, words: splitWords(line) }));
    const commands = lines.filter(({ words }) => words.length > 0);
    if (commands.length === 0) return;
    this.remember(text);
    void this.runAll(commands);
  }

  private remember(text: string) {
    if (HAS_SECRET.test(text) || text.length > MAXIMUM_REMEMBERED_LENGTH) return;
    this.history = [...this.history.filter((old) => old !== text), text].slice(-MAXIMUM_ENTRIES);
    sessionStorage.setItem(HISTORY_KEY, JSON.stringify(this.history));
  }

  private async runAll(commands: { line: string; words: Bytes[] }[]) {
    const stop = new AbortController();
    this.running.set(stop);
    let left = commands.length;
    for (const { line, words } of commands) {
      left--;
      this.print(
        "command",
        <span class="indent prompt">{this.connection.prompt} </span>,
        <Stored value={line} limit={ECHOED_BYTES} />,
      );
      if (!(await this.run(words, stop.signal))) break;
    }
    if (left > 0) this.print("muted", `The remaining ${plural(left, "command")} did not run.`);
    this.running.set(null);
  }

  /** Returns whether it succeeded. */
  private async run(words: Bytes[], signal: AbortSignal): Promise<boolean> {
    try {
      const replies = await this.connection.run(words, signal);
      const isReport = IS_REPORT.test(words.slice(0, 2).map(quoted).join(" "));
      this.print("reply", ...replies.map((reply) => drawReply(reply, isReport)));
      return !replies.some(isError);
    } catch (thrown) {
      const message = signal.aborted ? "Stopped waiting." : asError(thrown).message;
      const isUncertain = signal.aborted || thrown instanceof Unreachable;
      this.print("reply", failure(isUncertain ? `${message} The command may have run.` : message));
      return false;
    }
  }

  private print(kind: string, ...content: ComponentChildren[]) {
    const entry = (
      <div key={++lastEntryId} class={kind}>
        {content}
      </div>
    );
    // A command and its reply are two entries.
    this.entries.set([...this.entries.value, entry].slice(-2 * MAXIMUM_ENTRIES));
  }
}

export const currentTerminal = new Store(new Terminal());

session.subscribe(() => {
  if (session.value.state !== "out") return;
  currentTerminal.value.running.value?.abort();
  sessionStorage.removeItem(HISTORY_KEY);
  currentTerminal.set(new Terminal());
});
