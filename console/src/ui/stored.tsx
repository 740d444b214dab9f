// Shows bytes that users control, without letting them hide or reorder anything.
import { type Bytes, head, pieces, utf8 } from "../lib/bytes";

const LINE_BYTES = 200;

const marked = (bytes: Bytes, keepsLines: boolean) =>
  pieces(bytes, keepsLines).map(({ text, isEscape }) =>
    isEscape ? <span class="escape">{text}</span> : text,
  );

const bytesOf = (value: Bytes | string) => (typeof value === "string" ? utf8(value) : value);

/** One line, cut at `limit` bytes. */
export function Stored({ value, limit = LINE_BYTES }: { value: Bytes | string; limit?: number }) {
  const bytes = bytesOf(value);
  const shown = head(bytes, limit);
  return (
    <bdi class="stored" dir="ltr">
      {bytes.length === 0 ? <i class="muted">empty</i> : marked(shown, false)}
      {shown.length < bytes.length && <span class="muted">…</span>}
    </bdi>
  );
}

/** All of the text, with its lines. */
export const Visible = ({ value }: { value: Bytes | string }) => (
  <>{marked(bytesOf(value), true)}</>
);
