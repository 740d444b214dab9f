// Works on JSON as text, because JSON.parse() would round large and long numbers.

const MAXIMUM_INDENT = 32;
const MAXIMUM_DEPTH = 256;

export function isJson(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

export const looksLikeContainer = (text: string) => /^\s*[[{]/.test(text);
export const isContainer = (text: string) => looksLikeContainer(text) && isJson(text);

/** The tokens of valid JSON, without white space. */
const tokens = (json: string) =>
  json.match(/"[^"\\]*(?:\\.[^"\\]*)*"|[{}[\],:]|[^\s"{}[\],:]+/g) ?? [];

const opens = (token?: string) => token === "{" || token === "[";
const closes = (token?: string) => token === "}" || token === "]";

/** Why queries would not take the text as a document; null if they would. */
export function documentProblem(text: string): string | null {
  try {
    JSON.parse(text);
  } catch (error) {
    return (error as SyntaxError).message;
  }
  const open: Set<string>[] = [];
  const all = tokens(text);
  for (const [i, token] of all.entries()) {
    if (opens(token)) open.push(new Set());
    if (closes(token)) open.pop();
    if (open.length > MAXIMUM_DEPTH) return `it is nested more than ${MAXIMUM_DEPTH} deep`;
    if (all[i + 1] !== ":") continue;
    const [names, name] = [open[open.length - 1], JSON.parse(token) as string];
    if (names.has(name)) return `an object has the name ${token} twice`;
    names.add(name);
  }
  return null;
}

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
