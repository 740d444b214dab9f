import { useState } from "preact/hooks";
import { type Bytes, decode, utf8 } from "../lib/bytes";
import type { Command } from "../lib/commands";
import { date } from "../lib/format";
import { Field, Select } from "../ui/controls";
import { hasType, isUnchanged } from "./change";
import { ChangeDialog } from "./change_dialog";
import type { EditProps, Summary } from "./summary";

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

function expiryText(expiresAt: Bytes): Bytes {
  const unixMs = Number(decode(expiresAt));
  return utf8(unixMs < 0 ? "No expiry" : `Expires ${date(unixMs)}`);
}

function timeLeft({ ttlMs, loadedAtMs }: Summary): Expiry {
  const seconds = Math.max(Math.ceil((loadedAtMs + ttlMs - Date.now()) / 1000), 0);
  return ttlMs < 0 ? NO_EXPIRY : { ...NO_EXPIRY, amount: String(seconds) };
}

export function ExpiryDialog({ summary, ...dialog }: EditProps) {
  // The check must be about what the dialog showed, even if a newer summary arrives.
  const [{ key, type, expiresAt, initial }] = useState({ ...summary, initial: timeLeft(summary) });
  const [expiry, setExpiry] = useState(initial);
  const isEdited =
    expiry.amount.trim() !== initial.amount ||
    (expiry.unit !== initial.unit && initial !== NO_EXPIRY);
  const isSame = {
    ...isUnchanged("expiry", ["PEXPIRETIME", key], expiresAt),
    canOverwrite: isEdited,
    readable: expiryText,
  };
  return (
    <ChangeDialog
      title="Change expiry"
      verb="Save"
      confirmation={isEdited ? "Expiry saved" : "The expiry is unchanged"}
      prepare={() => [
        summary,
        {
          checks: [hasType(key, type), isSame],
          writes: isEdited ? [expiryCommand(key, expiry) ?? ["PERSIST", key]] : [],
        },
      ]}
      {...dialog}
    >
      <ExpiryField value={expiry} onChange={setExpiry} />
      <p class="muted">
        A new time counts from saving. Leave it empty to keep the key until it is deleted.
      </p>
    </ChangeDialog>
  );
}
