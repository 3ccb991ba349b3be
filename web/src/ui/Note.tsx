import type { ComponentChildren } from "preact";
import type { Failure } from "../api/types";
import { causeAndStep, nextStep } from "../lib/format";
import type { Tone } from "../lib/states";
import { Icon } from "./Icon";

/** A sentence of the daemon, which puts commands between backticks. */
export function Prose({ text }: { text: string }) {
  return <>{text.split(/`([^`]+)`/).map((part, index) => (index % 2 === 1 ? <code>{part}</code> : part))}</>;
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
