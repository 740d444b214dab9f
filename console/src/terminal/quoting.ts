// The quoting of redis-cli.
import { type Bytes, concat, pieces, utf8 } from "../lib/bytes";

const CONTROL_BYTES: Record<string, number> = { n: 10, r: 13, t: 9, b: 8, a: 7 };

function unescaped(text: string): Bytes {
  const parts = text.split(/\\(x[0-9a-fA-F]{2}|.)/su);
  const bytesOf = (escape: string) => {
    const byte = escape.length === 3 ? parseInt(escape.slice(1), 16) : CONTROL_BYTES[escape];
    return byte === undefined ? utf8(escape) : Uint8Array.of(byte);
  };
  return concat(parts.map((part, i) => (i % 2 ? bytesOf(part) : utf8(part))));
}

/** Throws if a quote is not closed, or does not end its word. */
export function splitWords(line: string): Bytes[] {
  // A word is bare text, which may go on in double or single quotes.
  const word = /([^ \t"']*)(?:"((?:[^"\\]|\\.)*)"|'((?:[^'\\]|\\'|\\(?!'))*)')?(?:[ \t]+|$)/sy;
  word.lastIndex = line.search(/[^ \t]|$/);
  const words: Bytes[] = [];
  while (word.lastIndex < line.length) {
    const match = word.exec(line);
    if (match === null) throw new Error("A quote is not closed, or is not followed by a space.");
    const [, bare, double = "", single = ""] = match;
    words.push(concat([utf8(bare), unescaped(double), utf8(single.replaceAll("\\'", "'"))]));
  }
  return words;
}

/** Visible text that splitWords() reads back as this one word. */
export function quoted(word: Bytes): string {
  const parts = pieces(word);
  if (parts.length === 1 && !parts[0].isEscape) {
    if (!/[\s"']/.test(parts[0].text)) return parts[0].text;
    if (!/['\\]/.test(parts[0].text)) return `'${parts[0].text}'`;
  }
  const texts = parts.map(({ text, isEscape }) =>
    isEscape ? text : text.replace(/["\\]/g, "\\$&"),
  );
  return `"${texts.join("")}"`;
}
