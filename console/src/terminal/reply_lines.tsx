// A reply in the layout of redis-cli.
import type { ComponentChildren } from "preact";
import { head, utf8 } from "../lib/bytes";
import { type Reply, asBytes, asText, isError } from "../lib/commands";
import { plural, size } from "../lib/format";
import { Visible } from "../ui/stored";

const MAXIMUM_LINES = 1000;
// The strings of a reply share the first number of bytes, but each gets at least the second.
const SHOWN_BYTES = 64 << 10;
const MINIMUM_SHOWN_BYTES = 200;

interface Line {
  indent: string;
  name?: Reply;
  value?: Reply;
}

const pairsOf = (reply: Reply) =>
  typeof reply === "object" && reply !== null && !Array.isArray(reply) && "map" in reply
    ? reply.map
    : undefined;
const itemsOf = (reply: Reply) => (Array.isArray(reply) ? reply : pairsOf(reply)) ?? [];

function* linesOf(reply: Reply, indent: string): Generator<Line> {
  const [items, pairs] = [itemsOf(reply), pairsOf(reply)];
  if (items.length === 0) yield { indent, value: reply };
  for (const [i, item] of items.entries()) {
    const number = String(i + 1).padStart(String(items.length).length);
    const own = (i === 0 ? indent : " ".repeat(indent.length)) + number + (pairs ? "# " : ") ");
    if (!pairs) {
      yield* linesOf(item, own);
      continue;
    }
    const [name, value] = pairs[i];
    const isNested = itemsOf(value).length > 0;
    yield { indent: own, name, value: isNested ? undefined : value };
    if (isNested) yield* linesOf(value, " ".repeat(own.length));
  }
}

function scalar(reply: Reply, limit: number, isReport = false): ComponentChildren {
  if (reply === null) return <span class="muted">(nil)</span>;
  if (Array.isArray(reply)) return <span class="muted">(empty array)</span>;
  if (pairsOf(reply)) return <span class="muted">(empty map)</span>;
  if (isError(reply)) return failure(reply.error);
  if (typeof reply !== "string" && !(typeof reply === "object" && "base64" in reply)) {
    return <span class="json-literal">{asText(reply)}</span>;
  }
  // The API does not tell a status from a string.
  const isBare = isReport || reply === "OK" || reply === "QUEUED" || reply === "PONG";
  const bytes = isReport ? utf8(asText(reply).replaceAll("\r\n", "\n").trimEnd()) : asBytes(reply);
  const shown = head(bytes, limit);
  const mark = !isBare && <span class="muted">"</span>;
  return (
    <bdi dir="ltr">
      {mark}
      <Visible value={shown} />
      {mark}
      {shown.length < bytes.length && <span class="muted"> … ({size(bytes.length)} in all)</span>}
    </bdi>
  );
}

export const failure = (text: string) => (
  <span class="failure">
    (error) <Visible value={head(utf8(text), SHOWN_BYTES)} />
  </span>
);

/** `isReport`: a string is lines for people to read, as that of INFO. */
export function drawReply(reply: Reply, isReport: boolean): ComponentChildren {
  const lines: Line[] = [];
  let omitted = 0;
  for (const line of linesOf(reply, "")) {
    if (lines.length < MAXIMUM_LINES) lines.push(line);
    else omitted++;
  }
  const limit = Math.max(Math.floor(SHOWN_BYTES / lines.length), MINIMUM_SHOWN_BYTES);
  const drawn = lines.map(({ indent, name, value }) => (
    <div class="line">
      <span class="indent muted">{indent}</span>
      <span>
        {name !== undefined && [scalar(name, limit), <span class="muted">{" => "}</span>]}
        {value !== undefined && scalar(value, limit, isReport)}
      </span>
    </div>
  ));
  return [drawn, omitted > 0 && <div class="muted">… and {plural(omitted, "more line")}</div>];
}
