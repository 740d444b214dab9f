import type { ComponentChildren } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";
import { useKept } from "../lib/kept";
import { type LoadOptions, useLoad } from "../lib/load";
import { Button } from "./controls";

interface Page<Position> {
  /** Where the following page starts. */
  next?: Position;
  /** Counts from 0. A reader gives it only if it has read an earlier page than was asked for. */
  index?: number;
}

interface Steps {
  /** The index of the page on show. */
  shown?: number;
  previous: (() => void) | false;
  next: (() => void) | false;
}

/**
 * Loads one page at a time. The old page stays on show meanwhile, but steps count from the one
 * that was asked for. With the option `keptAs`, the place outlasts a change of view.
 */
export function usePages<Position, T extends object>(
  first: NoInfer<Position>,
  read: (position: Position) => Promise<T & Page<NoInfer<Position>>>,
  inputs: unknown[],
  { keptAs, ...options }: LoadOptions & { keptAs?: string } = {},
) {
  const [place, setPlace] = useKept(keptAs, { starts: [first], index: 0 });
  const load = async () => ({
    index: place.index,
    ...(await read(place.starts[place.index])),
    place,
  });
  const loaded = useLoad(load, [place, ...inputs], { ...options, keepsData: true });

  const arrived = loaded.data?.place === place ? loaded.data : undefined;
  const { index } = arrived ?? place;
  const next = arrived ? arrived.next : place.starts.at(index + 1);
  const starts = [...place.starts];
  if (next !== undefined) starts[index + 1] = next;
  const steps: Steps = {
    shown: loaded.data?.index,
    previous: index > 0 && (() => setPlace({ starts, index: index - 1 })),
    next: next !== undefined && (() => setPlace({ starts, index: index + 1 })),
  };
  return { loaded, steps };
}

/** Turns the pages of the table, list or value in its card, and shows each from its top. */
export function Pager(props: { of: string; steps: Steps; children: ComponentChildren }) {
  const { shown, previous, next } = props.steps;
  const bar = useRef<HTMLDivElement>(null);
  const lastShown = useRef(shown);
  useLayoutEffect(() => {
    const card = bar.current?.closest(".card");
    if (!card || lastShown.current === shown) return;
    lastShown.current = shown;
    for (const part of [card, card.querySelector(".table, .key-list, .value")])
      part?.scrollTo({ top: 0 });
    if (card.getBoundingClientRect().top < 0) card.scrollIntoView();
  }, [shown]);
  return (
    <div ref={bar} class="pager">
      <span aria-live="polite">{props.children}</span>
      <Button
        icon="left"
        label={`Previous ${props.of}`}
        isDisabled={!previous}
        onClick={() => previous && previous()}
      />
      <Button
        icon="right"
        label={`Next ${props.of}`}
        isDisabled={!next}
        onClick={() => next && next()}
      />
    </div>
  );
}
