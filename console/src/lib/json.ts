// Works on JSON as text, because JSON.parse() would round large and long numbers.

const MAXIMUM_INDENT = 32;

export function isJson(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

export const isContainer = (text: string) => /^\s*[[{]/.test(text) && isJson(text);

/** The tokens of valid JSON, without white space. */
const tokens = (json: string) =>
  json.match(/"[^"\\]*(?:\\.[^"\\]*)*"|[{}[\],:]|[^\s"{}[\],:]+/g) ?? [];

const opens = (token?: string) => token === "{" || token === "[";
const closes = (token?: string) => token === "}" || token === "]";

export interface Token {
  text: string;
  kind: "name" | "string" | "literal" | "layout";
}

/** Valid JSON with one member on each line. */
export function indented(json: string): Token[] {
  let depth = 0;
  const newline = () => "\n" + "  ".repeat(Math.min(depth, MAXIMUM_INDENT));
  return tokens(json).map((text, i, all): Token => {
    if (opens(text)) {
      depth++;
      return { text: closes(all[i + 1]) ? text : text + newline(), kind: "layout" };
    }
    if (closes(text)) {
      depth--;
      return { text: opens(all[i - 1]) ? text : newline() + text, kind: "layout" };
    }
    if (text === ",") return { text: text + newline(), kind: "layout" };
    if (text === ":") return { text: ": ", kind: "layout" };
    if (!text.startsWith('"')) return { text, kind: "literal" };
    return { text, kind: all[i + 1] === ":" ? "name" : "string" };
  });
}

export const formatted = (json: string) =>
  indented(json)
    .map(({ text }) => text)
    .join("");

export const compact = (json: string) => tokens(json).join("");

/** The members of an object, each as JSON text. Null for other valid JSON. */
export function members(json: string): Map<string, string> | null {
  const all = tokens(json);
  if (all[0] !== "{") return null;
  const result = new Map<string, string>();
  for (let i = 1; i < all.length - 1; i++) {
    const name = JSON.parse(all[i]) as string;
    const start = (i += 2);
    let depth = 0;
    do {
      depth += opens(all[i]) ? 1 : closes(all[i]) ? -1 : 0;
      i++;
    } while (depth > 0);
    result.set(name, all.slice(start, i).join(""));
  }
  return result;
}
