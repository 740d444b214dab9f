// The boxes of the engine's picture, and the rows that hold them.
import { type ComponentChildren, createContext } from "preact";
import { useContext, useLayoutEffect, useRef, useState } from "preact/hooks";
import { Visible } from "../ui/stored";

const Inspect = createContext<(details: string) => void>(() => undefined);

interface BlockProps {
  colour: string;
  name: string;
  note: string;
  details: string;
  /** Its width, relative to its neighbours. */
  weight?: number;
  /** From 0 to 1, if it is still being filled. */
  fill?: number;
  state?: "busy" | "faded" | "damaged" | false;
  /** The numbers of the traced key's versions that it holds. */
  marks: number[];
}

export function Block({ colour, name, note, details, weight = 1, fill, state, marks }: BlockProps) {
  const inspect = useContext(Inspect);
  const holds = marks.length > 0 ? ` Holds version ${marks.join(", ")} of the traced key.` : "";
  return (
    <div
      class={`block ${colour} ${state || ""} ${marks.length > 0 ? "marked" : ""}`}
      style={{ flexGrow: weight }}
      role="img"
      aria-label={details + holds}
      onPointerEnter={() => inspect(details)}
      onPointerLeave={() => inspect("")}
      onFocus={() => inspect(details)}
      onBlur={() => inspect("")}
    >
      <strong>{name}</strong>
      <span>{note}</span>
      {fill !== undefined && <i class="fill" style={{ width: `${Math.min(100 * fill, 100)}%` }} />}
      {marks.length > 0 && (
        <b class="mark">{marks.length > 2 ? `${marks[0]}–${marks.at(-1)}` : marks.join(",")}</b>
      )}
    </div>
  );
}

interface TierProps {
  title: string;
  about: string;
  /** Shown under the blocks, while none is pointed at or has the focus. */
  summary: string;
  children: ComponentChildren;
}

/** One stop for the Tab key; the arrow keys move between its blocks. */
export function Tier({ title, about, summary, children }: TierProps) {
  const [details, setDetails] = useState("");
  const area = useRef<HTMLDivElement>(null);
  const blocks = () => [...(area.current?.querySelectorAll<HTMLElement>(".block") ?? [])];
  const focused = () => blocks().findIndex((block) => block === document.activeElement);
  const placeTabStop = () => {
    const stop = Math.max(focused(), 0);
    blocks().forEach((block, i) => (block.tabIndex = i === stop ? 0 : -1));
  };
  useLayoutEffect(placeTabStop);

  const move = (event: KeyboardEvent) => {
    const step = { ArrowRight: 1, ArrowDown: 1, ArrowLeft: -1, ArrowUp: -1 }[event.key];
    if (step === undefined) return;
    event.preventDefault();
    blocks()[focused() + step]?.focus();
    placeTabStop();
  };

  return (
    <section class="tier" aria-label={title}>
      <div>
        <h3>{title}</h3>
        <p>{about}</p>
      </div>
      <div ref={area} class="tier-blocks" onKeyDown={move}>
        <Inspect.Provider value={setDetails}>{children}</Inspect.Provider>
        <small class={details ? "" : "muted"}>
          <Visible value={details || summary} />
        </small>
      </div>
    </section>
  );
}
