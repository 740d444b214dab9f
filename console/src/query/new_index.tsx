import { useState } from "preact/hooks";
import { fromEscaped } from "../lib/bytes";
import { run } from "../lib/commands";
import { Checkbox, Field } from "../ui/controls";
import { Dialog } from "../ui/dialog";
import { announce } from "../ui/toast";
import { orderedFields } from "./fields";

export function NewIndexDialog({ onDone, onClose }: { onDone: () => void; onClose: () => void }) {
  const [form, setForm] = useState({ name: "", prefix: "", fields: "", where: "", collation: "" });
  const [isUnique, setUnique] = useState(false);
  const [isSparse, setSparse] = useState(false);
  const field = (name: keyof typeof form) => ({
    value: form[name],
    onChange: (value: string) => setForm((old) => ({ ...old, [name]: value })),
  });

  const create = async () => {
    await run([
      ...["ASH.INDEX", "CREATE", form.name, "PREFIX", fromEscaped(form.prefix)],
      ...(await orderedFields("FIELD", form.prefix, form.fields)),
      ...(isUnique ? ["UNIQUE"] : []),
      ...(isSparse ? ["SPARSE"] : []),
      ...(form.where ? ["WHERE", form.where] : []),
      ...(form.collation ? ["COLLATION", form.collation] : []),
      "NOWAIT",
    ]);
    announce("Index created");
    onDone();
  };

  return (
    <Dialog title="New index" verb="Create" isWide action={create} onClose={onClose}>
      <div class="row">
        <Field label="Name" required placeholder="users_by_city" {...field("name")} />
        <Field label="Key prefix" placeholder="all keys" {...field("prefix")} />
      </div>
      <Field
        label="Fields"
        required
        placeholder="city, age desc"
        hint="Put the fields that queries compare for equality first."
        {...field("fields")}
      />
      <div class="row">
        <Field label="Only where" placeholder="all documents" {...field("where")} />
        <Field
          label="Collation"
          placeholder="byte order; nocase ignores case"
          {...field("collation")}
        />
      </div>
      <Checkbox
        label="Unique: refuse two documents with the same values"
        value={isUnique}
        onChange={setUnique}
      />
      <Checkbox
        label="Sparse: leave out documents without these fields"
        value={isSparse}
        onChange={setSparse}
      />
    </Dialog>
  );
}
