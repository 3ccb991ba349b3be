import type { ComponentChildren } from "preact";
import type { Failure } from "../api/schema.ts";
import { causeAndStep, nextStep } from "../lib/format.ts";
import type { Tone } from "../lib/states.ts";
import { Controls, useMessage, withCode } from "./Advice.tsx";
import { Icon } from "./Icon.tsx";

export function Note({ tone = "quiet", children }: { tone?: Tone; children: ComponentChildren }) {
  return (
    <div class={`note ${tone}`}>
      <Icon name={tone === "good" ? "check" : tone === "warn" || tone === "bad" ? "warning" : "info"} />
      <div>{children}</div>
    </div>
  );
}

function Failed({ error }: { error: Failure }) {
  const { text, controls } = useMessage(error.message, error);
  const [cause] = causeAndStep(text);
  const rest = nextStep({ ...error, message: text });

  return (
    <div class="note bad" role="alert">
      <Icon name="warning" />
      <div>
        <strong>{withCode(cause)}</strong>
        {(rest || controls.length > 0) && (
          <p>
            {withCode(rest)}
            <Controls controls={controls} />
          </p>
        )}
      </div>
    </div>
  );
}

export const ErrorNote = ({ error }: { error: Failure | undefined }) => (error === undefined ? null : <Failed error={error} />);
