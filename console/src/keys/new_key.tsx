import { useState } from "preact/hooks";
import type { Bytes } from "../lib/bytes";
import { Segments } from "../ui/controls";
import { BytesField, bytesOf, draftOf } from "./bytes_field";
import { CellsEditor, draftsOf } from "./cells_editor";
import { type Change, type Place, hasType } from "./change";
import { ChangeDialog } from "./change_dialog";
import { COLLECTIONS } from "./collections";
import { ExpiryField, NO_EXPIRY, expiryCommand } from "./expiry";
import { useJsonCheck } from "./json_check";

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
  const [drafts, setDrafts] = useState(() => draftsOf(shapeOf(type)));
  const [expiry, setExpiry] = useState(NO_EXPIRY);
  const json = useJsonCheck(drafts[0]);

  const chooseType = (chosen: string) => {
    setType(chosen);
    setDrafts(draftsOf(shapeOf(chosen)));
  };
  const prepare = (): [Place, Change] => {
    const [key, cells] = [bytesOf(name), drafts.map(bytesOf)];
    if (key.length === 0) throw new Error("Give the key a name.");
    if (type === "string") json.check();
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
      verb={json.isAsking ? "Save as text" : "Create"}
      confirmation="Key created"
      isWide
      prepare={prepare}
      {...dialog}
    >
      <BytesField label="Name" value={name} onChange={setName} />
      <div class="field">
        <span class="label">Type</span>
        <Segments label="Type" options={TYPES} value={type} onChange={chooseType} />
      </div>
      <CellsEditor key={type} shape={shapeOf(type)} drafts={drafts} onChange={setDrafts} />
      <ExpiryField value={expiry} onChange={setExpiry} />
    </ChangeDialog>
  );
}
