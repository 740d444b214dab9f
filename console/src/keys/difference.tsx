import { diffArrays } from "diff";
import { type Bytes, decode, isPlain, toEscaped } from "../lib/bytes";

const CONTEXT_TOKENS = 12;
const TIMEOUT_MS = 1000;
// Words are compared whole, but a long one must not hide where it differs.
const TOKEN = /[\p{L}\p{N}]{1,16}|./gsu;

const shortened = (tokens: string[]) =>
  tokens.length > 2 * CONTEXT_TOKENS
    ? [
        tokens.slice(0, CONTEXT_TOKENS).join(""),
        <i class="muted"> … </i>,
        tokens.slice(-CONTEXT_TOKENS).join(""),
      ]
    : tokens.join("");

/** All that was removed and added, with a little of what lies between. */
export function Difference({ from, to }: { from: Bytes; to: Bytes }) {
  const isText = isPlain(from, true) && isPlain(to, true);
  const [before, after] = [from, to].map(
    (bytes): string[] => (isText ? decode(bytes) : toEscaped(bytes, true))?.match(TOKEN) ?? [],
  );
  const parts = diffArrays(before, after, { timeout: TIMEOUT_MS }) ?? [
    { value: before, removed: true, added: false },
    { value: after, removed: false, added: true },
  ];
  const hunks = [{ removed: "", added: "", same: [] as string[] }];
  for (const [i, { value, added, removed }] of parts.entries()) {
    const hunk = hunks[hunks.length - 1];
    // Changes with only a space or a sign between them read better as one.
    const joins = value.length === 1 && i > 0 && i < parts.length - 1;
    if (added || removed || joins) {
      if (!added) hunk.removed += value.join("");
      if (!removed) hunk.added += value.join("");
    } else {
      hunk.same = value;
      hunks.push({ removed: "", added: "", same: [] });
    }
  }
  return (
    <bdi class="stored" dir="ltr">
      {hunks.map(({ removed, added, same }) => [
        removed && <del>{removed}</del>,
        added && <ins>{added}</ins>,
        shortened(same),
      ])}
    </bdi>
  );
}
