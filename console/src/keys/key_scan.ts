import { type Bytes, toEscaped } from "../lib/bytes";
import { asArray, asBytes, asText, run } from "../lib/commands";

const PAGE_KEYS = 50;
// SCAN returns short pages to a user who may see few keys. The search then pauses after this time.
const SEARCH_MS = 600;
const MOST_EXAMINED = 20_000;
const GLOB_BYTES = new Set(Array.from("*?[]\\", (character) => character.charCodeAt(0)));
const [BACKSLASH, STAR] = [92, 42];

export interface KeyPage {
  index: number;
  first: number;
  keys: Bytes[];
  next?: number;
  /** The search paused before the page was full. */
  isPartial: boolean;
}

/** The keys with a prefix, read as far as the pages that were asked for. */
export class KeyScan {
  private readonly pattern: Bytes;
  private readonly keys = new Map<string, Bytes>();
  private cursor: string | null = "0";
  private running: Promise<unknown> = Promise.resolve();

  constructor(
    private readonly database: number,
    prefix: Bytes,
  ) {
    const literal = [...prefix].flatMap((byte) =>
      GLOB_BYTES.has(byte) ? [BACKSLASH, byte] : [byte],
    );
    this.pattern = Uint8Array.from([...literal, STAR]);
  }

  /** A page past the end gives the last one. */
  page(number: number): Promise<KeyPage> {
    const read = () => this.read(number);
    return (this.running = this.running.then(read, read));
  }

  private async read(number: number): Promise<KeyPage> {
    const wanted = (number + 1) * PAGE_KEYS + 1;
    const deadline = performance.now() + SEARCH_MS;
    let count = Math.min(wanted - this.keys.size, MOST_EXAMINED);
    while (this.cursor !== null && this.keys.size < wanted && performance.now() < deadline) {
      await this.advance(this.cursor, count);
      count = Math.min(count * 4, MOST_EXAMINED);
    }
    const lastPage = Math.max(Math.ceil(this.keys.size / PAGE_KEYS) - 1, 0);
    const index = this.cursor === null ? Math.min(number, lastPage) : number;
    const first = index * PAGE_KEYS;
    return {
      index,
      first,
      keys: [...this.keys.values()].slice(first, first + PAGE_KEYS),
      next: this.keys.size > first + PAGE_KEYS ? index + 1 : undefined,
      isPartial: this.cursor !== null && this.keys.size < wanted,
    };
  }

  private async advance(cursor: string, count: number) {
    const reply = await run(["SCAN", cursor, "MATCH", this.pattern, "COUNT", count], this.database);
    const [next, names] = asArray(reply);
    for (const key of asArray(names).map(asBytes)) this.keys.set(toEscaped(key), key);
    this.cursor = next === "0" ? null : asText(next);
  }
}
