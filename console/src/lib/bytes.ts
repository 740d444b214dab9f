// Keys and values are bytes. These conversions to and from text lose nothing.

export type Bytes = Uint8Array;

const encoder = new TextEncoder();
const decoder = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

// Characters that are invisible, or that change how their neighbours are drawn.
const HIDDEN = /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/u;
const NAMED_ESCAPES: Record<string, string> = { "\n": "\\n", "\r": "\\r", "\t": "\\t" };
const NAMED_BYTES: Record<string, number> = { n: 10, r: 13, t: 9, "\\": 92 };

export const utf8 = (text: string): Bytes => encoder.encode(text);

/** Null unless the bytes are valid UTF-8. */
export function decode(bytes: Bytes): string | null {
  try {
    return decoder.decode(bytes);
  } catch {
    return null;
  }
}

export const equal = (a: Bytes, b: Bytes) =>
  a.length === b.length && a.every((byte, i) => byte === b[i]);

export function concat(parts: Bytes[]): Bytes {
  const whole = new Uint8Array(parts.reduce((sum, part) => sum + part.length, 0));
  let offset = 0;
  for (const part of parts) {
    whole.set(part, offset);
    offset += part.length;
  }
  return whole;
}

export const fromBase64 = (text: string): Bytes =>
  Uint8Array.from(atob(text), (character) => character.charCodeAt(0));

export const toBase64 = (bytes: Bytes) =>
  btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join(""));

const hexOf = (byte: number) => byte.toString(16).padStart(2, "0");
const hexEscapes = (bytes: Bytes) => Array.from(bytes, (byte) => "\\x" + hexOf(byte)).join("");

/** The length of the valid UTF-8 sequence at `start`, or 0. */
function sequenceLength(bytes: Bytes, start: number): number {
  const lead = bytes[start];
  if (lead < 0x80) return 1;
  if (lead < 0xc2 || lead > 0xf4) return 0;
  const length = lead < 0xe0 ? 2 : lead < 0xf0 ? 3 : 4;
  const low = lead === 0xe0 ? 0xa0 : lead === 0xf0 ? 0x90 : 0x80;
  const high = lead === 0xed ? 0x9f : lead === 0xf4 ? 0x8f : 0xbf;
  if (!(bytes[start + 1] >= low && bytes[start + 1] <= high)) return 0;
  for (let i = 2; i < length; i++) if ((bytes[start + i] & 0xc0) !== 0x80) return 0;
  return length;
}

/** The first `limit` bytes, or up to three more if a character would be cut. */
export function head(bytes: Bytes, limit: number): Bytes {
  let end = limit;
  while (end < limit + 3 && (bytes[end] & 0xc0) === 0x80) end++;
  return bytes.subarray(0, end);
}

export interface Piece {
  text: string;
  isEscape: boolean;
}

/** Splits bytes into visible text and escapes. `keepsLines` leaves newlines and tabs alone. */
export function pieces(bytes: Bytes, keepsLines = false): Piece[] {
  const result: Piece[] = [];
  const add = (text: string, isEscape: boolean) => {
    const last = result.at(-1);
    if (last?.isEscape === isEscape) last.text += text;
    else result.push({ text, isEscape });
  };
  for (let start = 0; start < bytes.length;) {
    const length = sequenceLength(bytes, start);
    const part = bytes.subarray(start, start + (length || 1));
    const character = length > 1 ? decoder.decode(part) : String.fromCharCode(part[0]);
    const isKept = keepsLines && (character === "\n" || character === "\t");
    if (length !== 0 && (isKept || !HIDDEN.test(character))) add(character, false);
    else add(NAMED_ESCAPES[character] ?? hexEscapes(part), true);
    start += part.length;
  }
  return result;
}

/** Whether a text field shows all of the bytes, and returns them unchanged. */
export function isPlain(bytes: Bytes, keepsLines: boolean): boolean {
  const text = decode(bytes);
  return text !== null && !HIDDEN.test(keepsLines ? text.replace(/[\n\t]/g, "") : text);
}

/** Visible text with C's escapes. Different bytes give different text. */
export const toEscaped = (bytes: Bytes, keepsLines = false) =>
  pieces(bytes, keepsLines)
    .map(({ text, isEscape }) => (isEscape ? text : text.replaceAll("\\", "\\\\")))
    .join("");

/** The reverse of toEscaped(). Any other backslash stands for itself. */
export function fromEscaped(text: string): Bytes {
  const parts = text.split(/\\(x[0-9a-fA-F]{2}|[nrt\\])/);
  const byteOf = (escape: string) => NAMED_BYTES[escape] ?? parseInt(escape.slice(1), 16);
  return concat(parts.map((part, i) => (i % 2 ? Uint8Array.of(byteOf(part)) : utf8(part))));
}

export const toHex = (bytes: Bytes) =>
  Array.from(bytes, (byte, i) => (i === 0 ? "" : i % 16 ? " " : "\n") + hexOf(byte)).join("");

export function fromHex(text: string): Bytes {
  const digits = text.replace(/\s/g, "");
  if (digits.length % 2 || /[^0-9a-f]/i.test(digits)) {
    throw new Error("Write each byte as two hexadecimal digits.");
  }
  return Uint8Array.from(digits.match(/../g) ?? [], (pair) => parseInt(pair, 16));
}

/** Lines of an offset, 16 bytes and their ASCII characters. */
export function hexDump(bytes: Bytes, offset: number): string {
  const ascii = (byte: number) => (byte >= 32 && byte < 127 ? String.fromCharCode(byte) : ".");
  const lines = [];
  for (let start = 0; start < bytes.length; start += 16) {
    const row = bytes.subarray(start, start + 16);
    const place = (offset + start).toString(16).padStart(8, "0");
    lines.push(`${place}  ${toHex(row).padEnd(47)}  ${Array.from(row, ascii).join("")}`);
  }
  return lines.join("\n");
}
