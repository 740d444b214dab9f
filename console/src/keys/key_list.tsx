import { useState } from "preact/hooks";
import { type Bytes, toEscaped } from "../lib/bytes";
import { chunks, pipeline } from "../lib/commands";
import { span } from "../lib/format";
import { useLoad } from "../lib/load";
import { Icon } from "../ui/icon";
import { Stored } from "../ui/stored";

// A long name is cut this far after the part that it shares with a neighbour.
const DISTINCT_BYTES = 120;

function sharedLength(key: Bytes, other?: Bytes): number {
  const length = key.findIndex((byte, i) => byte !== other?.[i]);
  return length < 0 ? key.length : length;
}

async function readTraits(database: number, keys: Bytes[]) {
  const commands = keys.flatMap((key) => [
    ["TYPE", key],
    ["PTTL", key],
  ]);
  const traits = chunks(await pipeline(commands, database), 2).map(([type, ttlMs]) => ({
    type: typeof type === "string" ? type : "",
    ttlMs: typeof ttlMs === "number" ? ttlMs : -1,
  }));
  return new Map(keys.map((key, i) => [toEscaped(key), traits[i]]));
}

interface Props {
  database: number;
  keys: Bytes[];
  selected?: string;
  linkTo: (name: string) => string;
}

/** One stop for the Tab key; the arrow keys move within it. Types arrive after the names. */
export function KeyList({ database, keys, selected, linkTo }: Props) {
  const traits = useLoad(() => readTraits(database, keys), [keys], { keepsData: true }).data;
  const [focused, setFocused] = useState(selected);
  const names = keys.map((key) => toEscaped(key));
  const stop = Math.max(names.indexOf(focused ?? ""), 0);

  const move = (event: KeyboardEvent & { currentTarget: HTMLElement }) => {
    const target = { ArrowDown: stop + 1, ArrowUp: stop - 1, Home: 0, End: names.length - 1 }[
      event.key
    ];
    if (target === undefined) return;
    event.preventDefault();
    event.currentTarget.querySelectorAll("a")[target]?.focus();
  };

  return (
    <ul class="key-list" aria-label="Keys" onKeyDown={move}>
      {names.map((name, i) => {
        const { type = "", ttlMs = -1 } = traits?.get(name) ?? {};
        const shared = Math.max(...[i - 1, i + 1].map((j) => sharedLength(keys[i], keys[j])));
        return (
          <li key={name}>
            <a
              href={linkTo(name)}
              tabIndex={i === stop ? 0 : -1}
              aria-current={name === selected}
              onFocus={() => setFocused(name)}
            >
              <Stored value={keys[i]} limit={shared + DISTINCT_BYTES} />
              {ttlMs >= 0 && (
                <span class="ttl">
                  <Icon name="clock" />
                  <span class="unseen">expires in</span>
                  {span(ttlMs / 1000)}
                </span>
              )}
              {type && <span class={`type ${type}`}>{type === "none" ? "gone" : type}</span>}
            </a>
          </li>
        );
      })}
    </ul>
  );
}
