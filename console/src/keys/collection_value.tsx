import { useState } from "preact/hooks";
import { type Bytes, fromEscaped, head, toEscaped } from "../lib/bytes";
import { CommandError, chunks, run } from "../lib/commands";
import { size } from "../lib/format";
import { HttpError } from "../lib/http";
import { Button, Field, Form } from "../ui/controls";
import { Table } from "../ui/layout";
import { Pager, usePages } from "../ui/pager";
import { Await, Empty } from "../ui/states";
import { Stored } from "../ui/stored";
import type { Collection, Row } from "./collections";
import { RemoveRowDialog, RowDialog } from "./row_dialogs";
import type { Summary } from "./summary";

// A page whose members exceed the limit of a reply is tried again with fewer.
const PAGE_ROWS = [50, 5, 1];
const CELL_BYTES = 200;
const EXPANDED_BYTES = 64 << 10;

async function readRows(summary: Summary, kind: Collection, position: string, wanted: string) {
  const { database, key } = summary;
  for (let attempt = 0; ; attempt++) {
    const [command, parse] = wanted
      ? kind.find(key, fromEscaped(wanted))
      : kind.page(key, position, PAGE_ROWS[attempt]);
    try {
      return parse(await run(command, database));
    } catch (error) {
      const mayBeTooLarge = error instanceof HttpError || error instanceof CommandError;
      if (!mayBeTooLarge || attempt === PAGE_ROWS.length - 1) throw error;
    }
  }
}

function Cell({ value }: { value: Bytes }) {
  const [isExpanded, setExpanded] = useState(false);
  return (
    <>
      <Stored value={value} limit={isExpanded ? EXPANDED_BYTES : CELL_BYTES} />
      {value.length > CELL_BYTES && (
        <Button kind="quiet" onClick={() => setExpanded(!isExpanded)}>
          {isExpanded ? "Less" : `More (${size(value.length)})`}
        </Button>
      )}
    </>
  );
}

function cellsOf(kind: Collection, { id, cells }: Row) {
  const first = id === undefined ? [] : [<span class="mono muted nowrap">{id}</span>];
  if (!kind.repeatsColumns) return [...first, ...cells.map((cell) => <Cell value={cell} />)];
  const pairs = chunks(cells, 2).map(([field, value]) => (
    <div>
      <span class="json-name">
        <Stored value={field} />
      </span>{" "}
      <Cell value={value} />
    </div>
  ));
  return [...first, pairs];
}

interface Props {
  summary: Summary;
  kind: Collection;
  canWrite: boolean;
  onChanged: () => void;
}

export function CollectionValue({ summary, kind, canWrite, onChanged }: Props) {
  const [typed, setTyped] = useState("");
  const [wanted, setWanted] = useState("");
  const [open, setOpen] = useState<{ old?: Row; removes?: boolean }>();
  const read = (position: string) => readRows(summary, kind, position, wanted);
  const { loaded, steps } = usePages(kind.start, read, [summary, wanted]);

  const [one, many] = kind.noun;
  const findLabel = `Find by ${kind.idColumn === "Index" ? "index" : (kind.idColumn ?? one)}`;
  const columns = [
    ...(kind.idColumn ? [kind.idColumn] : []),
    ...(kind.repeatsColumns ? ["Fields"] : kind.columns),
    "",
  ];
  const buttons = (old: Row) => {
    const name = `${one} ${old.id ?? toEscaped(head(old.cells[0], 40))}`;
    return (
      <div class="actions end">
        {kind.edit && (
          <Button
            kind="quiet"
            icon="edit"
            label={`Edit ${name}`}
            onClick={() => setOpen({ old })}
          />
        )}
        <Button
          kind="quiet"
          icon="trash"
          label={`Remove ${name}`}
          onClick={() => setOpen({ old, removes: true })}
        />
      </div>
    );
  };
  const type = (text: string) => {
    setTyped(text);
    if (text === "") setWanted("");
  };
  const onClose = (isStale: boolean) => {
    setOpen(undefined);
    if (isStale) onChanged();
  };
  const dialog = { summary, kind, onDone: onChanged, onClose };

  return (
    <>
      <div class="toolbar">
        <Form onSubmit={() => setWanted(typed)}>
          <Field
            label={findLabel}
            hidesLabel
            type="search"
            placeholder={findLabel}
            value={typed}
            onChange={type}
          />
        </Form>
        {canWrite && (
          <Button icon="plus" onClick={() => setOpen({})}>
            Add {one}
          </Button>
        )}
      </div>
      <Await loaded={loaded}>
        {({ rows, next, index }) => (
          <>
            {rows.length === 0 ? (
              <Empty icon="search" title={wanted ? `No such ${one}` : `No ${many} here`} />
            ) : (
              <Table
                key={index}
                label={many}
                columns={columns}
                rows={rows.map((row) => [...cellsOf(kind, row), canWrite && buttons(row)])}
              />
            )}
            {!wanted && (next !== undefined || index > 0) && (
              <Pager of={many} steps={steps}>
                Page {index + 1}
              </Pager>
            )}
          </>
        )}
      </Await>
      {open &&
        (open.removes && open.old ? (
          <RemoveRowDialog old={open.old} {...dialog} />
        ) : (
          <RowDialog old={open.old} {...dialog} />
        ))}
    </>
  );
}
