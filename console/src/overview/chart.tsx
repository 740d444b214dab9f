import { useLayoutEffect, useRef, useState } from "preact/hooks";
import uPlot from "uplot";
import "uplot/dist/uPlot.min.css";
import { clock } from "../lib/format";
import { theme } from "../lib/theme";
import { Card } from "../ui/layout";
import type { Sample } from "./samples";

const HEIGHT_PX = 190;
const SHORTEST_WINDOW_SECONDS = 60;
const POWERS_OF_TWO = Array.from({ length: 50 }, (_, power) => 2 ** power);

export interface Line {
  name: string;
  field: Exclude<keyof Sample, "commands">;
  /** The name of a colour in the style sheet. */
  colour: string;
  isLimit?: boolean;
}

interface Props {
  title: string;
  about: string;
  lines: Line[];
  format: (value: number) => string;
  isBinary?: boolean;
  samples: Sample[];
}

function optionsFor({ lines, format, isBinary }: Props, box: HTMLElement): uPlot.Options {
  const style = getComputedStyle(box);
  const colour = (name: string) => style.getPropertyValue(`--${name}`).trim();
  const axis = {
    stroke: colour("muted"),
    font: `11px ${style.fontFamily}`,
    ticks: { show: false },
  };
  return {
    width: box.clientWidth,
    height: HEIGHT_PX,
    padding: [8, 8, 0, 0],
    legend: { show: false },
    cursor: { y: false, drag: { x: false, y: false } },
    scales: {
      x: { range: (_, first, last) => [Math.min(first, last - SHORTEST_WINDOW_SECONDS), last] },
      y: { range: (_, __, highest) => [0, highest * 1.15 || 1] },
    },
    axes: [
      {
        ...axis,
        size: 28,
        space: 90,
        grid: { show: false },
        values: (_, ticks) => ticks.map((tick) => clock(tick * 1000)),
      },
      {
        ...axis,
        size: 62,
        grid: { stroke: colour("line"), width: 1 },
        values: (_, ticks) => ticks.map(format),
        ...(isBinary && { incrs: POWERS_OF_TWO }),
      },
    ],
    series: [
      {},
      ...lines.map((line, i) => ({
        stroke: colour(line.colour),
        width: line.isLimit ? 1 : 1.75,
        dash: line.isLimit ? [5, 4] : undefined,
        fill: i === 0 ? colour(line.colour) + "22" : undefined,
        points: { show: false },
      })),
    ],
  };
}

/** The legend gives the newest values as text, or those under the pointer. */
export function Chart(props: Props) {
  const { title, about, lines, format, samples } = props;
  const box = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot>(undefined);
  const [pointed, setPointed] = useState<number | null>();
  const colours = theme.use();

  useLayoutEffect(() => {
    const element = box.current;
    if (!element) return;
    const hooks = { setCursor: [(self: uPlot) => setPointed(self.cursor.idx)] };
    const chart = new uPlot({ ...optionsFor(props, element), hooks }, undefined, element);
    const observer = new ResizeObserver(() =>
      chart.setSize({ width: element.clientWidth, height: HEIGHT_PX }),
    );
    observer.observe(element);
    plot.current = chart;
    return () => {
      observer.disconnect();
      chart.destroy();
    };
  }, [colours]);

  useLayoutEffect(() => {
    const values = lines.map(({ field }) => samples.map((sample) => sample[field] ?? null));
    plot.current?.setData([samples.map(({ unixSeconds }) => unixSeconds), ...values]);
  }, [samples, colours]);

  const shown = samples.at(pointed ?? -1);
  return (
    <Card title={title} about={about}>
      <div
        ref={box}
        class="chart"
        role="img"
        aria-label={`Chart of ${title.toLowerCase()} over time`}
      />
      <ul class="legend">
        {lines.map(({ name, field, colour }) => (
          <li class={colour}>
            {name} <strong>{shown?.[field] === undefined ? "–" : format(shown[field])}</strong>
          </li>
        ))}
      </ul>
    </Card>
  );
}
