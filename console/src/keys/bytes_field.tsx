// An editor for bytes. A text field would drop or alter carriage returns and invalid UTF-8, so such
// values are edited with escapes or in hexadecimal.
import { useId, useState } from "preact/hooks";
import {
  type Bytes,
  decode,
  fromEscaped,
  fromHex,
  isPlain,
  toEscaped,
  toHex,
  utf8,
} from "../lib/bytes";
import { compact, formatted, isContainer, looksLikeContainer } from "../lib/json";
import { asError } from "../lib/load";
import { Button, Segments } from "../ui/controls";

const NOTATIONS = ["Text", "Escaped", "Hex"] as const;
type Notation = (typeof NOTATIONS)[number];

export interface Draft {
  notation: Notation;
  text: string;
}

export const EMPTY_DRAFT: Draft = { notation: "Text", text: "" };

export function draftOf(bytes: Bytes, hasLines: boolean, notation?: Notation): Draft {
  if (notation === "Hex")
    return { notation, text: toHex(bytes).replaceAll("\n", hasLines ? "\n" : " ") };
  if (notation !== "Escaped" && isPlain(bytes, hasLines)) {
    return { notation: "Text", text: decode(bytes) ?? "" };
  }
  if (notation === "Text") throw new Error("Some of these bytes cannot be edited as plain text.");
  return { notation: "Escaped", text: toEscaped(bytes, hasLines) };
}

/** Throws if the draft is malformed. */
export const bytesOf = ({ notation, text }: Draft): Bytes =>
  ({ Text: utf8, Escaped: fromEscaped, Hex: fromHex })[notation](text);

function hintFor({ notation, text }: Draft): string {
  if (notation === "Escaped") return "\\xNN is one byte. \\n, \\r, \\t and \\\\ are as in C.";
  const isBrokenJson = notation === "Text" && looksLikeContainer(text) && !isContainer(text);
  return isBrokenJson ? "This is not valid JSON, so queries will skip it." : "";
}

interface Props {
  label: string;
  /** The height of a text area. Without it, the field has one line. */
  rows?: number;
  value: Draft;
  onChange: (draft: Draft) => void;
}

export function BytesField({ label, rows, value, onChange }: Props) {
  const id = useId();
  const [problem, setProblem] = useState("");
  const setText = (text: string) => {
    setProblem("");
    onChange({ ...value, text });
  };
  const convert = (notation: Notation) => {
    try {
      onChange(draftOf(bytesOf(value), rows !== undefined, notation));
      setProblem("");
    } catch (error) {
      setProblem(asError(error).message);
      // A new object makes the radio buttons return to the old notation.
      onChange({ ...value });
    }
  };
  const control = {
    id,
    value: value.text,
    class: "mono",
    autocomplete: "off",
    spellcheck: false,
    "aria-describedby": `${id}-hint`,
    onInput: (event: { currentTarget: { value: string } }) => setText(event.currentTarget.value),
  };
  const isIndented = value.text.includes("\n");
  return (
    <div class="field">
      <div class="field-bar">
        <label for={id}>{label}</label>
        {rows && value.notation === "Text" && isContainer(value.text) && (
          <Button
            kind="quiet"
            onClick={() => setText((isIndented ? compact : formatted)(value.text))}
          >
            {isIndented ? "Compact JSON" : "Indent JSON"}
          </Button>
        )}
        <Segments
          label={`Notation of ${label}`}
          options={NOTATIONS}
          value={value.notation}
          onChange={convert}
        />
      </div>
      {rows ? <textarea rows={rows} {...control} /> : <input {...control} />}
      <small id={`${id}-hint`} aria-live="polite">
        {problem || (rows || value.notation === "Escaped" ? hintFor(value) : "")}
      </small>
    </div>
  );
}
