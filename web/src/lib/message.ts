// Prepares a message that the daemon wrote for a terminal. Controls follow the message, and never take a command's place in it. Pure.
import type { Step } from "../api/schema.ts";
import type { StepControl } from "./steps.ts";

/** Marks a command's position while the text around it is examined. It is a private-use character, and removed from messages. */
const MARK = "\ue000";

/** The words that only point to a command. They are left out together with it if a control does the same. */
const POINTERS = [
  / \((see )?\ue000\)/,
  /(^|; |(?<=\.) |, or )(then |first:? |for details, )?(see:? |use:? |run:? |try |start with )?\ue000( there)?(?=$|[.;])/i,
  /: see \ue000(?=$|[.;])/,
  /(?<!start|\bor) with \ue000(?=$|[.;,])/i,
];

/** "If that machine is lost: COMMAND" keeps its condition and its colon, which then lead to the control. */
const AFTER_CONDITION = /(?<!\b(run|use|with)( [^.;]*)?): \ue000\.?$/i;

/** Replaces the command, and any quotes around it, with the mark. The start of a longer command does not match. */
function marked(text: string, command: string): string | undefined {
  for (let at = text.indexOf(command); command !== "" && at >= 0; at = text.indexOf(command, at + 1)) {
    const end = at + command.length;
    if (/^([\w-]| --)/.test(text.slice(end))) continue;

    const quotes = /["`]/.test(text.charAt(end)) && text.charAt(at - 1) === text.charAt(end) ? 1 : 0;
    return text.slice(0, at - quotes) + MARK + text.slice(end + quotes);
  }
  return undefined;
}

export const mentions = (text: string, { command }: Step): boolean => marked(text, command) !== undefined;

function withoutCommand(text: string, isOnlyStep: boolean): string | undefined {
  const pointer = POINTERS.find((pattern) => pattern.test(text));
  if (pointer) return text.replace(pointer, "").replace(/^[.;] ?|(?<=\.)\.(?= |$)/, "");

  return isOnlyStep && AFTER_CONDITION.test(text) ? text.replace(AFTER_CONDITION, ":") : undefined;
}

/** Returns the text to show, with each remaining command between backticks, and the controls that follow it. */
export function messageOf(message: string, steps: readonly Step[], controlOf: (step: Step) => StepControl) {
  let text = message.replaceAll(MARK, "");
  const controls: StepControl[] = [];

  // Work backwards, so that in "see A, or use B" the first command ends the sentence once the second is gone.
  for (const step of [...steps].sort((a, b) => message.lastIndexOf(b.command) - message.lastIndexOf(a.command))) {
    const control = controlOf(step);
    const found = marked(text, step.command);
    const isPlainWords = step.command === step.without_shell;

    if (found === undefined || (control.kind !== "command" && !isPlainWords)) controls.unshift(control);
    if (found === undefined || isPlainWords) continue;

    const shortened = control.kind === "command" ? undefined : withoutCommand(found, steps.length === 1);
    text = shortened ?? found.replace(MARK, () => `\`${step.command}\``);
  }

  const distinct = controls.filter((control, at) => controls.findIndex((other) => other.text === control.text) === at);
  return { text: distinct.length > 0 ? text.replace(/([^.:!?])$/, "$1.") : text, controls: distinct };
}
