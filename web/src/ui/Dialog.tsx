import type { ComponentChildren } from "preact";
import { useId, useLayoutEffect, useRef } from "preact/hooks";
import { toError } from "../api/client.ts";
import { useAction } from "../store/hooks.ts";
import { Button } from "./Button.tsx";
import { ErrorNote } from "./Note.tsx";
import { toast } from "./Toasts.tsx";

interface DialogProps {
  title: string;
  onClose: () => void;
  wide?: boolean;
  children: ComponentChildren;
}

/** The button that opened a dialog is gone if it was in an earlier dialog, or if the action replaced it. */
function rescueFocus(): void {
  if (document.activeElement === document.body) document.querySelector("main")?.focus({ preventScroll: true });
}

/** A modal dialog that is open while it is rendered. It keeps the focus inside, and restores it when it closes. */
export function Dialog({ title, onClose, wide, children }: DialogProps) {
  const element = useRef<HTMLDialogElement>(null);
  const id = useId();
  useLayoutEffect(() => {
    const dialog = element.current;
    const opener = document.activeElement;
    dialog?.showModal();
    dialog?.querySelector<HTMLElement>("input:not([type=checkbox], [type=radio]), textarea")?.focus();
    return () =>
      queueMicrotask(() => {
        if (opener instanceof HTMLElement && document.activeElement === document.body) opener.focus();
        setTimeout(rescueFocus);
      });
  }, []);
  return (
    <dialog ref={element} class={wide ? "wide" : undefined} aria-labelledby={id} onClose={onClose}>
      {/* Outside <main>, a header would count as a second banner. */}
      <header role="none">
        <h2 id={id}>{title}</h2>
        <Button kind="quiet" small icon="close" label="Close" onClick={onClose} />
      </header>
      <div class="stack">{children}</div>
    </dialog>
  );
}

interface FormDialogProps extends DialogProps {
  /** The text of the button. */
  action: string;
  danger?: boolean;
  disabled?: boolean;
  /** The dialog closes on success, unless this returns "stay". On failure, it shows the error and keeps the values. */
  onSubmit: () => Promise<unknown>;
}

export function FormDialog({ action, danger, disabled, onSubmit, children, ...dialog }: FormDialogProps) {
  const { busy, error, run } = useAction();
  const open = useRef(true);
  useLayoutEffect(() => () => void (open.current = false), []);
  const submit = (event: Event) => {
    event.preventDefault();
    if (busy || disabled) return;
    void run(async () => {
      // The work continues if the dialog is closed. A failure is then shown in a toast, and success must not close a later dialog.
      const result = await onSubmit().catch((thrown: unknown) => {
        if (!open.current) toast(toError(thrown));
        throw thrown;
      });
      if (result !== "stay" && open.current) dialog.onClose();
    });
  };
  return (
    <Dialog {...dialog}>
      <form class="stack" onSubmit={submit}>
        {children}
        <ErrorNote error={error} />
        <footer>
          <Button onClick={dialog.onClose}>{busy ? "Close" : "Cancel"}</Button>
          <Button submit kind={danger ? "danger" : "primary"} busy={busy} disabled={disabled}>
            {action}
          </Button>
        </footer>
      </form>
    </Dialog>
  );
}
