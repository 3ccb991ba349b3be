// Renders the daemon's messages, followed by the steps that they suggest.
import type { Advice, Problem } from "../api/schema.ts";
import { Cell } from "../lib/cell.ts";
import { messageOf } from "../lib/message.ts";
import { controlFor, isButton, type Opening, type Reader, type StepControl } from "../lib/steps.ts";
import { usePool } from "../store/live.ts";
import { useMay } from "../store/session.ts";

/** The dialog that a step's button has opened. The frame renders it, because the button may disappear while it is open. */
export const opened = new Cell<Opening | undefined>(undefined);

export const useReader = (): Reader => ({ pool: usePool(), may: useMay() });

/** Renders the text between backticks as code. */
export const withCode = (text: string) => text.split(/`([^`]+)`/).map((part, index) => (index % 2 === 1 ? <code>{part}</code> : part));

/** Renders a step's control. A button first closes the dialog that contains it, which would otherwise hide the result. */
export function StepButton({ control, classes }: { control: StepControl; classes: string }) {
  const go = ({ currentTarget }: { currentTarget: HTMLElement }) => {
    currentTarget.closest("dialog")?.close();
    if (control.kind === "dialog") opened.set({ ...control.opening });
  };
  if (control.kind === "link")
    return (
      <a class={`button ${classes}`} href={control.href} onClick={go}>
        {control.text}
      </a>
    );
  if (control.kind === "dialog")
    return (
      <button type="button" class={`button ${classes}`} onClick={go}>
        {control.text}
      </button>
    );
  if (control.kind === "words") return <>{control.text}</>;
  return (
    <>
      In a terminal{control.node && /^sudo /.test(control.text) && ` on ${control.node}`}: <code>{control.text}</code>
    </>
  );
}

/** Instructions come before buttons, because they continue the text. */
export function Controls({ controls }: { controls: StepControl[] }) {
  const ordered = [...controls.filter((control) => !isButton(control)), ...controls.filter(isButton)];
  return (
    <>
      {ordered.map((control) => (
        <>
          {" "}
          <StepButton control={control} classes="plain small" />
        </>
      ))}
    </>
  );
}

export function useMessage(text: string, advice: Advice | undefined, problem?: Problem) {
  const reader = useReader();
  const steps = advice?.next ? [advice.next, ...(advice.other ? [advice.other] : [])] : [];
  return messageOf(text, steps, (step) => controlFor(step, reader, problem));
}

/** A message, followed by the controls for its steps. `problem` is the problem that suggested them. */
export function Prose({ text, advice, problem }: { text: string; advice?: Advice; problem?: Problem }) {
  const message = useMessage(text, advice, problem);
  return (
    <>
      {withCode(message.text)}
      <Controls controls={message.controls} />
    </>
  );
}
