import type { ComponentChildren } from "preact";
import type { Failure } from "../api/types";
import { withWays } from "../lib/advice";
import { causeAndStep, nextStep } from "../lib/format";
import { parseRoute } from "../lib/route";
import type { Tone } from "../lib/states";
import { Icon } from "./Icon";

const withCode = (text: string) => text.split(/`([^`]+)`/).map((part, index) => (index % 2 === 1 ? <code>{part}</code> : part));

/** The screen that a button leads to may be the one behind its dialog. */
const closeDialog = ({ currentTarget }: { currentTarget: HTMLElement }) => currentTarget.closest("dialog")?.close();

/** A sentence of the daemon. Its commands become buttons where the page can do the same, and code between backticks. */
export function Prose({ text }: { text: string }) {
  const [screen, name] = parseRoute(location.hash);
  return <>{withWays(text, screen === "vms" ? name : undefined).map((part) => (typeof part === "string" ? withCode(part) : <a class="button plain small" href={part.href} onClick={closeDialog}>{part.button}</a>))}</>;
}

export function Note({ tone = "quiet", children }: { tone?: Tone; children: ComponentChildren }) {
  return (
    <div class={`note ${tone}`}>
      <Icon name={tone === "good" ? "check" : tone === "warn" || tone === "bad" ? "warning" : "info"} />
      <div>{children}</div>
    </div>
  );
}

export function ErrorNote({ error }: { error: Failure | undefined }) {
  if (error === undefined) return null;
  const [cause] = causeAndStep(error.message);
  const next = nextStep(error);
  return (
    <div class="note bad" role="alert">
      <Icon name="warning" />
      <div>
        <strong><Prose text={cause} /></strong>
        {next && <p><Prose text={next} /></p>}
      </div>
    </div>
  );
}
