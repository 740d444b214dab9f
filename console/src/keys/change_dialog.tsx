import { useRef } from "preact/hooks";
import type { Bytes } from "../lib/bytes";
import { Dialog, type DialogProps, Question } from "../ui/dialog";
import { announce } from "../ui/toast";
import { type Change, type Check, Conflict, apply, type Place } from "./change";
import { Difference } from "./difference";

interface Props extends Omit<DialogProps, "action" | "onClose"> {
  /** May throw, to refuse the form's content. */
  prepare: (accepted: Question[]) => [Place, Change] | Promise<[Place, Change]>;
  confirmation: string;
  onDone: (place: Place) => void;
  /** `isStale` says that the page behind the dialog lacks another client's change. */
  onClose: (isStale: boolean) => void;
}

function detailsOf({ expected, readable = (reply) => reply }: Check, found: Bytes | null) {
  if (!found || !expected)
    return <i>It has been removed or has expired, and its expiry with it.</i>;
  return (
    <>
      <strong>
        What the other client has <del>removed</del> and <ins>added</ins>
      </strong>
      <Difference from={readable(expected)} to={readable(found)} />
    </>
  );
}

/** A dialog for one change. After a conflict it shows the other change, and offers to go on. */
export function ChangeDialog({ prepare, confirmation, onDone, onClose, ...dialog }: Props) {
  const isStale = useRef(false);
  const action = async (accepted: Question[]) => {
    const [place, change] = await prepare(accepted);
    const seen = accepted
      .map(({ cause }) => cause)
      .filter((cause) => cause instanceof Conflict)
      .at(-1);
    const checks = change.checks.map((check) =>
      seen && check.canOverwrite ? { ...check, expected: seen.found } : check,
    );
    try {
      await apply(place, { ...change, checks });
    } catch (error) {
      if (!(error instanceof Conflict)) throw error;
      isStale.current = true;
      if (!error.check.canOverwrite) throw error;
      // After a second conflict, the difference still starts from what the user has loaded.
      const check = change.checks[checks.indexOf(error.check)];
      const choice = error.wasApplied ? undefined : `${dialog.verb} anyway`;
      throw new Question(error.message, choice, detailsOf(check, error.found), error);
    }
    isStale.current = false;
    announce(confirmation);
    onDone(place);
  };
  return <Dialog {...dialog} action={action} onClose={() => onClose(isStale.current)} />;
}
