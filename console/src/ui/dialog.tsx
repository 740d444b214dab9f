import type { ComponentChildren } from "preact";
import { useId, useLayoutEffect, useRef, useState } from "preact/hooks";
import { Unreachable } from "../lib/http";
import { asError } from "../lib/load";
import { Button, Form } from "./controls";
import { Problem } from "./states";

/**
 * Thrown by an action that needs the user's consent. Only a button of its own gives that, so
 * submitting the form again never does.
 */
export class Question extends Error {
  constructor(
    message: string,
    /** The text of that button. Without it there is nothing left to choose. */
    readonly choice?: string,
    readonly details?: ComponentChildren,
    cause?: Error,
  ) {
    super(message, { cause });
  }
}

export interface DialogProps {
  title: string;
  /** The text of the button that runs `action`. */
  verb: string;
  isDangerous?: boolean;
  isWide?: boolean;
  /** The dialog closes if this succeeds, and shows the error otherwise. */
  action: (accepted: Question[]) => Promise<void>;
  onClose: () => void;
  children: ComponentChildren;
}

const UNKNOWN_OUTCOME = "The server did not answer. Reload to see whether the change was made.";

/** A modal form. The browser traps the focus, closes it on Escape, and puts the focus back. */
export function Dialog({
  title,
  verb,
  isDangerous,
  isWide,
  action,
  onClose,
  children,
}: DialogProps) {
  const dialog = useRef<HTMLDialogElement>(null);
  const titleId = useId();
  const [isBusy, setBusy] = useState(false);
  const [failure, setFailure] = useState<{ error: Error; accepted: Question[] }>();
  const question = failure?.error instanceof Question ? failure.error : undefined;
  const details = useRef<HTMLDivElement>(null);

  useLayoutEffect(() => {
    dialog.current?.showModal();
    dialog.current?.querySelector<HTMLElement>("input:not([type=radio]), textarea")?.focus();
  }, []);

  // This also takes the focus from the button that has answered an earlier question.
  useLayoutEffect(() => details.current?.focus(), [question]);

  const submit = async (accepted: Question[]) => {
    if (isBusy) return;
    setBusy(true);
    if (!question) setFailure(undefined);
    try {
      await action(accepted);
      dialog.current?.close();
    } catch (thrown) {
      const error = thrown instanceof Unreachable ? new Error(UNKNOWN_OUTCOME) : asError(thrown);
      setFailure({ error, accepted });
      setBusy(false);
    }
  };
  const onKeyDown = (event: KeyboardEvent) => {
    if (event.key !== "Enter" || !(event.ctrlKey || event.metaKey)) return;
    event.preventDefault();
    dialog.current?.querySelector("form")?.requestSubmit();
  };

  return (
    <dialog
      ref={dialog}
      class={isWide ? "wide" : ""}
      aria-labelledby={titleId}
      {...{ onClose, onKeyDown }}
    >
      <Form onSubmit={() => submit([])}>
        <h2 id={titleId}>{title}</h2>
        {children}
        {failure && <Problem error={failure.error} />}
        {question?.details && (
          <div ref={details} class="theirs" role="group" aria-label="Details" tabIndex={0}>
            {question.details}
          </div>
        )}
        <footer class="actions">
          {failure && question?.choice && (
            <Button
              kind="danger"
              isDisabled={isBusy}
              onClick={() => submit([...failure.accepted, question])}
            >
              {question.choice}
            </Button>
          )}
          <span class="gap" />
          <Button onClick={() => dialog.current?.close()}>Cancel</Button>
          <Button kind={isDangerous ? "danger" : "primary"} isDisabled={isBusy}>
            {verb}
          </Button>
        </footer>
      </Form>
    </dialog>
  );
}
