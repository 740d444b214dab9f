import type { ComponentChildren } from "preact";
import { useMemo, useState } from "preact/hooks";
import { type Bytes, decode, hexDump, pieces } from "../lib/bytes";
import { indented, isContainer } from "../lib/json";
import { Segments } from "../ui/controls";
import { Visible } from "../ui/stored";

// A part of a text may begin and end inside a character. More escapes than this mean binary data.
const MOST_TEXT_ESCAPES = 2;

function notationsFor(bytes: Bytes): string[] {
  const text = decode(bytes);
  if (text !== null) return isContainer(text) ? ["JSON", "Text", "Hex"] : ["Text", "Hex"];
  const escapes = pieces(bytes, true).filter(({ isEscape }) => isEscape);
  const isText = bytes.length > 1000 && escapes.length <= MOST_TEXT_ESCAPES;
  return isText ? ["Text", "Hex"] : ["Hex", "Text"];
}

function render(bytes: Bytes, notation: string, offset: number) {
  if (bytes.length === 0) return <i class="muted">empty</i>;
  if (notation === "Hex") return hexDump(bytes, offset);
  if (notation === "Text") return <Visible value={bytes} />;
  return indented(decode(bytes) ?? "").map(({ text, kind }) =>
    kind === "layout" ? (
      text
    ) : (
      <span class={`json-${kind}`}>
        <Visible value={text} />
      </span>
    ),
  );
}

interface Props {
  bytes: Bytes;
  /** Where `bytes` begin in the whole value. */
  offset: number;
  children: ComponentChildren;
}

/** A value as JSON, text or a hex dump, under a bar that also holds `children`. */
export function ValueText({ bytes, offset, children }: Props) {
  const notations = useMemo(() => notationsFor(bytes), [bytes]);
  const [chosen, choose] = useState("");
  const notation = notations.includes(chosen) ? chosen : notations[0];
  const content = useMemo(() => render(bytes, notation, offset), [bytes, notation, offset]);
  return (
    <>
      <div class="toolbar">
        <Segments label="Show as" options={notations} value={notation} onChange={choose} />
        <div class="actions">{children}</div>
      </div>
      <pre
        class={`value ${notation === "Hex" ? "dump" : ""}`}
        role="group"
        aria-label="Stored value"
        tabIndex={0}
      >
        {content}
      </pre>
    </>
  );
}
