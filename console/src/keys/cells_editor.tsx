import type { Bytes } from "../lib/bytes";
import { Button, Field } from "../ui/controls";
import { BytesField, type Draft, EMPTY_DRAFT, draftOf } from "./bytes_field";
import type { Collection } from "./collections";

type Shape = Pick<Collection, "columns" | "repeatsColumns">;

const hasLines = (column: string) => column === "Value";

export const draftsOf = ({ columns }: Shape, cells?: Bytes[]): Draft[] =>
  columns.map((column, i) => (cells ? draftOf(cells[i], hasLines(column)) : EMPTY_DRAFT));

interface Props {
  shape: Shape;
  drafts: Draft[];
  onChange: (drafts: Draft[]) => void;
}

/** The fields of one row of a collection. */
export function CellsEditor({ shape, drafts, onChange }: Props) {
  const width = shape.columns.length;
  const fields = drafts.map((draft, i) => {
    const column = shape.columns[i % width];
    const label = i < width ? column : `${column} ${Math.floor(i / width) + 1}`;
    const update = (changed: Draft) => onChange(drafts.map((old, j) => (j === i ? changed : old)));
    if (column === "Score") {
      return (
        <Field
          label={label}
          required
          value={draft.text}
          onChange={(text) => update({ ...draft, text })}
        />
      );
    }
    const rows = shape.repeatsColumns ? 2 : 5;
    return (
      <BytesField
        label={label}
        rows={hasLines(column) ? rows : undefined}
        value={draft}
        onChange={update}
      />
    );
  });
  return (
    <>
      {fields}
      {shape.repeatsColumns && (
        <div class="actions">
          <Button icon="plus" onClick={() => onChange([...drafts, ...draftsOf(shape)])}>
            Another field
          </Button>
          <Button
            kind="quiet"
            isDisabled={drafts.length === width}
            onClick={() => onChange(drafts.slice(0, -width))}
          >
            Remove the last
          </Button>
        </div>
      )}
    </>
  );
}
