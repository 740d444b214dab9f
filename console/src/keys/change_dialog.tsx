import { useState } from "preact/hooks";
import { Dialog, type DialogProps } from "../ui/dialog";
import { Stored } from "../ui/stored";
import { announce } from "../ui/toast";
import { type Change, Conflict, apply, type Place } from "./change";

const SHOWN_BYTES = 2000;

interface Props extends Omit<DialogProps, "action"> {
  /** May throw, to refuse the form's content. */
  prepare: () => [Place, Change];
  confirmation: string;
  onDone: (place: Place) => void;
}

/** A dialog for one change. After a conflict it shows the other value, and offers to go on. */
export function ChangeDialog({ prepare, confirmation, onDone, children, ...dialog }: Props) {
  const [conflict, setConflict] = useState<Conflict>();
  const canOverwrite = conflict?.check.canOverwrite && !conflict.wasApplied;

  const action = async () => {
    const [place, { checks, writes }] = prepare();
    const accepted = checks.map((check) =>
      conflict && canOverwrite && check.canOverwrite
        ? { ...check, expected: conflict.found }
        : check,
    );
    try {
      await apply(place, { checks: accepted, writes });
    } catch (error) {
      if (error instanceof Conflict) setConflict(error);
      throw error;
    }
    announce(confirmation);
    onDone(place);
  };

  return (
    <Dialog {...dialog} verb={canOverwrite ? `${dialog.verb} anyway` : dialog.verb} action={action}>
      {children}
      {conflict && (canOverwrite || conflict.wasApplied) && (
        <div class="theirs">
          <strong>The other client's version</strong>
          {conflict.found ? <Stored value={conflict.found} limit={SHOWN_BYTES} /> : <i>removed</i>}
        </div>
      )}
    </Dialog>
  );
}
