import type { ComponentChildren } from "preact";

interface Titled {
  title: string;
  about?: ComponentChildren;
  actions?: ComponentChildren;
  class?: string;
  children: ComponentChildren;
}

export const Page = ({ title, about, actions, children, class: extra }: Titled) => (
  <div class={`page ${extra ?? ""}`}>
    <header class="heading">
      <div>
        <h1>{title}</h1>
        <p>{about}</p>
      </div>
      <div class="actions">{actions}</div>
    </header>
    {children}
  </div>
);

export const Card = ({ title, about, actions, children, class: extra }: Titled) => (
  <section class={`card ${extra ?? ""}`} aria-label={title}>
    <header class="heading">
      <div>
        <h2>{title}</h2>
        {about && <p>{about}</p>}
      </div>
      {actions && <div class="actions">{actions}</div>}
    </header>
    {children}
  </section>
);

export type Tone = "good" | "warn" | "bad" | "plain";

export const Badge = ({ tone, children }: { tone?: Tone; children: ComponentChildren }) => (
  <span class={`badge ${tone ?? "plain"}`}>{children}</span>
);

/** A row of headline figures: name, value and a note. */
export const Figures = ({
  items,
}: {
  items: [string, ComponentChildren, ComponentChildren?][];
}) => (
  <dl class="figures">
    {items.map(([name, value, note]) => (
      <div key={name}>
        <dt>{name}</dt>
        <dd>{value}</dd>
        {note && <dd class="note">{note}</dd>}
      </div>
    ))}
  </dl>
);

export const Progress = (props: { label: string; done: number; total: number }) => (
  <progress aria-label={props.label} value={props.done} max={Math.max(props.total, 1)} />
);

interface TableProps {
  label: string;
  columns: ComponentChildren[];
  /** The indexes of the columns that hold numbers. */
  numeric?: number[];
  rows: ComponentChildren[][];
}

export function Table({ label, columns, numeric = [], rows }: TableProps) {
  const align = (column: number) => (numeric.includes(column) ? "numeric" : undefined);
  return (
    <div class="table" role="group" aria-label={`${label}, scrollable`} tabIndex={0}>
      <table aria-label={label}>
        <thead>
          <tr>
            {columns.map((column, i) => (
              <th scope="col" class={align(i)}>
                {column || <span class="unseen">Actions</span>}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.map((cells) => (
            <tr>
              {cells.map((cell, i) => (
                <td class={align(i)}>{cell}</td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}
