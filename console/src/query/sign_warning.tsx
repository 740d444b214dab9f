import { Notice } from "../ui/states";
import { Visible } from "../ui/stored";
import { itemsOf } from "./query";

/** Warns of a sort or index field such as -size, which names a member and not a direction. */
export function SignWarning({ fields }: { fields: string }) {
  const signed = itemsOf(fields).find((item) => /^[-+]./.test(item));
  if (!signed) return null;
  const name = signed.slice(1).replace(/\s+(asc|desc)$/i, "");
  return (
    <Notice tone="warn">
      A sign is part of the field's name, not a direction.{" "}
      <Visible value={`Write "${name} desc" or "${name} asc".`} />
    </Notice>
  );
}
