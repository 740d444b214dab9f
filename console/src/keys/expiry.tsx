import { useState } from "preact/hooks";
import type { Bytes } from "../lib/bytes";
import type { Command } from "../lib/commands";
import { Field, Select } from "../ui/controls";
import { hasType } from "./change";
import { ChangeDialog } from "./change_dialog";
import type { EditProps } from "./summary";

const UNIT_MS = { seconds: 1000, minutes: 60_000, hours: 3_600_000, days: 86_400_000 };
type Unit = keyof typeof UNIT_MS;

export interface Expiry {
  amount: string;
  unit: Unit;
}

export const NO_EXPIRY: Expiry = { amount: "", unit: "seconds" };

/** Null for no expiry. Refuses zero and less, with which the server would delete the key. */
export function expiryCommand(key: Bytes, { amount, unit }: Expiry): Command | null {
  if (amount.trim() === "") return null;
  const ms = Math.round(Number(amount) * UNIT_MS[unit]);
  if (!Number.isSafeInteger(ms) || ms <= 0) {
    throw new Error("The expiry must be a positive number, or empty for none.");
  }
  return ["PEXPIRE", key, ms];
}

export const ExpiryField = ({
  value,
  onChange,
}: {
  value: Expiry;
  onChange: (expiry: Expiry) => void;
}) => (
  <div class="row">
    <Field
      label="Expires in"
      placeholder="never"
      inputMode="decimal"
      value={value.amount}
      onChange={(amount) => onChange({ ...value, amount })}
    />
    <Select
      label="Unit"
      options={Object.keys(UNIT_MS) as Unit[]}
      value={value.unit}
      onChange={(unit) => onChange({ ...value, unit })}
    />
  </div>
);

export function ExpiryDialog({ summary, ...dialog }: EditProps) {
  const { key, type, ttlMs, expiresAt } = summary;
  const [expiry, setExpiry] = useState(
    ttlMs < 0 ? NO_EXPIRY : { ...NO_EXPIRY, amount: String(Math.ceil(ttlMs / 1000)) },
  );
  const isSame = {
    command: ["PEXPIRETIME", key],
    expected: expiresAt,
    problem: "Another client has changed the expiry since it was loaded.",
  };
  return (
    <ChangeDialog
      title="Change expiry"
      verb="Save"
      confirmation="Expiry saved"
      prepare={() => [
        summary,
        {
          checks: [hasType(key, type), isSame],
          writes: [expiryCommand(key, expiry) ?? ["PERSIST", key]],
        },
      ]}
      {...dialog}
    >
      <ExpiryField value={expiry} onChange={setExpiry} />
      <p class="muted">Leave it empty to keep the key until it is deleted.</p>
    </ChangeDialog>
  );
}
