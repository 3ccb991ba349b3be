import { useId, useState } from "preact/hooks";
import type { Shown } from "../../lib/problems.ts";
import { controlFor } from "../../lib/steps.ts";
import { Prose, StepButton, useReader } from "../../ui/Advice.tsx";
import { helpOf, TONES } from "./rows.ts";
import { type Detail, wordingOf } from "./wording.ts";
import "./problems.css";

const SEVERITIES = { error: "Error", warning: "Warning", info: "Hint" };

interface Props {
  problem: Shown;
  /** The number of further problems with the same code that the list leaves out. */
  alike?: number;
  primary?: boolean;
  /** Shows the reason for a VM's state outside the details. */
  withReason?: boolean;
}

function Paragraph({ detail: { text, steps }, problem }: { detail: Detail; problem: Shown }) {
  const [next, other] = steps;
  return (
    <p>
      <Prose text={text} advice={{ next, other }} problem={problem} />
    </p>
  );
}

/** One sentence and one button. Everything else is behind "Details". */
export function ProblemRow({ problem, alike = 0, primary = false, withReason = false }: Props) {
  const reader = useReader();
  const { title, says, button, details } = wordingOf(problem, reader);
  const titleId = useId();
  const [open, setOpen] = useState(false);
  // The details begin with the machine's own report.
  const reason = withReason && problem.values.reason !== undefined ? details[0] : undefined;
  const inReason = reason?.steps.some((step) => controlFor(step, reader, problem).text === button?.text);
  const leadsHere = button?.kind === "link" && `${location.hash}/`.startsWith(`${button.href}/`);

  return (
    <li class={`problem ${TONES[problem.severity]}`}>
      <div>
        <span class="unseen">{SEVERITIES[problem.severity]}: </span>
        <strong id={titleId}>{title}</strong>
        {alike > 0 && <span class="muted"> (and {alike} more like it)</span>}
        {says && <p>{says}</p>}
        {reason && <Paragraph detail={reason} problem={problem} />}
      </div>

      {button && !leadsHere && !inReason && <StepButton control={button} classes={primary ? "primary" : "plain"} />}

      <details onToggle={({ currentTarget }) => setOpen(currentTarget.open)}>
        <summary aria-describedby={titleId}>Details</summary>
        {open && details.map((detail, at) => detail !== reason && <Paragraph key={at} detail={detail} problem={problem} />)}
        <p>
          <a href={helpOf(problem)}>Read about this problem in the manual</a>
        </p>
      </details>
    </li>
  );
}
