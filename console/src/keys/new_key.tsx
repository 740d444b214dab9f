import { useState } from "preact/hooks";
import type { Bytes } from "../lib/bytes";
import { Segments } from "../ui/controls";
import type { Question } from "../ui/dialog";
import { BytesField, type Draft, EMPTY_DRAFT, bytesOf, draftOf } from "./bytes_field";
import { CellsEditor } from "./cells_editor";
import { type Change, type Place, hasType } from "./change";
import { ChangeDialog } from "./change_dialog";
import { COLLECTIONS } from "./collections";
import { ExpiryField, NO_EXPIRY, expiryCommand } from "./expiry";
import { checkJson } from "./json_check";

const TYPES = ["string", ...Object.keys(COLLECTIONS)];
const shapeOf = (type: string) => COLLECTIONS[type] ?? { columns: ["Value"] };

interface Props {
  database: number;
  prefix: Bytes;
  onDone: (place: Place) => void;
  onClose: () => void;
}

export function NewKeyDialog({ database, prefix, ...dialog }: Props) {
  const [name, setName] = useState(() => draftOf(prefix, false));
  const [type, setType] = useState("string");
  const [byType, setByType] = useState<Record<string, Draft[]>>({});
  const [expiry, setExpiry] = useState(NO_EXPIRY);
  // A type that the user has not filled in takes what was typed under the same label for another.
  const typedUnder = (column: string) =>
    Object.entries(byType)
      .map(([other, cells]) => cells[shapeOf(other).columns.indexOf(column)])
      .find((draft) => draft?.text);
  const drafts =
    byType[type] ?? shapeOf(type).columns.map((column) => typedUnder(column) ?? EMPTY_DRAFT);
  const setDrafts = (changed: Draft[]) => setByType({ ...byType, [type]: changed });

  const prepare = (accepted: Question[]): [Place, Change] => {
    const [key, cells] = [bytesOf(name), drafts.map(bytesOf)];
    if (key.length === 0) throw new Error("Give the key a name.");
    if (type === "string") checkJson(accepted, cells[0]);
    const writes = COLLECTIONS[type]?.add(key, cells).writes ?? [["SET", key, cells[0], "NX"]];
    const expire = expiryCommand(key, expiry);
    return [
      { database, key },
      { checks: [hasType(key, "none")], writes: expire ? [...writes, expire] : writes },
    ];
  };

  return (
    <ChangeDialog
      title="New key"
      verb="Create"
      confirmation="Key created"
      isWide
      prepare={prepare}
      {...dialog}
    >
      <BytesField label="Name" value={name} onChange={setName} />
      <div class="field">
        <span class="label">Type</span>
        <Segments label="Type" options={TYPES} value={type} onChange={setType} />
      </div>
      <CellsEditor key={type} shape={shapeOf(type)} drafts={drafts} onChange={setDrafts} />
      <ExpiryField value={expiry} onChange={setExpiry} />
    </ChangeDialog>
  );
}
