import type { ComponentChildren } from "preact";
import { useId, useLayoutEffect, useRef, useState } from "preact/hooks";
import { Unreachable } from "../lib/http";
import { asError } from "../lib/load";
import { Button, Form } from "./controls";
import { Problem } from "./states";

export interface DialogProps {
  title: string;
  /** The text of the button that runs `action`. */
  verb: string;
  isDangerous?: boolean;
  isWide?: boolean;
  /** The dialog closes if this succeeds, and shows the error otherwise. */
  action: () => Promise<void>;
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
  const [error, setError] = useState<Error>();

  useLayoutEffect(() => {
    dialog.current?.showModal();
    dialog.current?.querySelector<HTMLElement>("input:not([type=radio]), textarea")?.focus();
  }, []);

  const submit = async () => {
    if (isBusy) return;
    setBusy(true);
    setError(undefined);
    try {
      await action();
      dialog.current?.close();
    } catch (thrown) {
      setError(thrown instanceof Unreachable ? new Error(UNKNOWN_OUTCOME) : asError(thrown));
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
      <Form onSubmit={submit}>
        <h2 id={titleId}>{title}</h2>
        {children}
        {error && <Problem error={error} />}
        <footer class="actions">
          <Button onClick={() => dialog.current?.close()}>Cancel</Button>
          <Button kind={isDangerous ? "danger" : "primary"} isDisabled={isBusy}>
            {verb}
          </Button>
        </footer>
      </Form>
    </dialog>
  );
}
