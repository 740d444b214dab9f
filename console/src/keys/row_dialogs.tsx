import { useState } from "preact/hooks";
import { Stored } from "../ui/stored";
import { bytesOf } from "./bytes_field";
import { CellsEditor, draftsOf } from "./cells_editor";
import { type Change, type Place, hasType } from "./change";
import { ChangeDialog } from "./change_dialog";
import type { Collection, Row } from "./collections";
import type { EditProps, Summary } from "./summary";

const guarded = (summary: Summary, { checks, writes }: Change): [Place, Change] => [
  summary,
  { checks: [hasType(summary.key, summary.type), ...checks], writes },
];

/** Adds a row, or edits `old`. */
export function RowDialog({
  summary,
  kind,
  old,
  ...dialog
}: EditProps & { kind: Collection; old?: Row }) {
  const [drafts, setDrafts] = useState(() => draftsOf(kind, old?.cells));
  const prepare = async () => {
    const cells = drafts.map(bytesOf);
    return guarded(
      summary,
      (old && (await kind.edit?.(summary, old, cells))) ?? kind.add(summary.key, cells),
    );
  };
  return (
    <ChangeDialog
      title={`${old ? "Edit" : "Add"} ${kind.noun[0]}`}
      verb="Save"
      confirmation={`The ${kind.noun[0]} was saved`}
      isWide
      prepare={prepare}
      {...dialog}
    >
      <CellsEditor shape={kind} drafts={drafts} onChange={setDrafts} />
    </ChangeDialog>
  );
}

export const RemoveRowDialog = ({
  summary,
  kind,
  old,
  ...dialog
}: EditProps & { kind: Collection; old: Row }) => (
  <ChangeDialog
    title={`Remove ${kind.noun[0]}`}
    verb="Remove"
    confirmation={`The ${kind.noun[0]} was removed`}
    isDangerous
    prepare={() => guarded(summary, kind.remove(summary.key, old))}
    {...dialog}
  >
    <p>
      Remove the {kind.noun[0]} <Stored value={old.id ?? old.cells[0]} />?
      {summary.length === 1 &&
        summary.type !== "stream" &&
        " It is the last one, so the key goes with it."}
    </p>
  </ChangeDialog>
);
