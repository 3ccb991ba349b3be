import { useEffect } from "preact/hooks";
import type { Advice, Failure } from "../api/schema.ts";
import { Cell, useCell } from "../lib/cell.ts";
import { Prose } from "./Advice.tsx";
import { Icon } from "./Icon.tsx";
import { ErrorNote, Note } from "./Note.tsx";

const TOASTS_MAX = 3;
const SUCCESS_MS = 5000;

interface Toast {
  id: number;
  what: string | Failure | { warning: string; advice?: Advice };
}

const toasts = new Cell<Toast[]>([]);
let lastId = 0;
const dismiss = (id: number) => toasts.set(toasts.value.filter((other) => other.id !== id));

/** A string is a success message, which disappears automatically. A failure or a warning stays until it is closed. */
export function toast(what: Toast["what"]): void {
  const id = ++lastId;
  toasts.set([...toasts.value, { id, what }].slice(-TOASTS_MAX));
  if (typeof what === "string") setTimeout(() => dismiss(id), SUCCESS_MS);
}

/** Shows a message only while it is true, which is until `what` changes or the component is unmounted. */
export function useToast(what: Toast["what"] | undefined): void {
  useEffect(() => {
    if (what === undefined) return undefined;
    toast(what);
    const id = lastId;
    return () => dismiss(id);
  }, [what]);
}

function Message({ what }: Pick<Toast, "what">) {
  if (typeof what === "string")
    return (
      <p class="note good">
        <Icon name="check" />
        <span>
          <Prose text={what} />
        </span>
      </p>
    );
  if ("warning" in what)
    return (
      <Note tone="warn">
        <Prose text={what.warning} advice={what.advice} />
      </Note>
    );
  return <ErrorNote error={what} />;
}

export function Toasts() {
  return (
    <div class="toasts" aria-live="polite">
      {useCell(toasts).map(({ id, what }) => (
        <div class="toast" key={id}>
          <Message what={what} />
          <button type="button" class="button quiet small" aria-label="Close the message" onClick={() => dismiss(id)}>
            <Icon name="close" />
          </button>
        </div>
      ))}
    </div>
  );
}
