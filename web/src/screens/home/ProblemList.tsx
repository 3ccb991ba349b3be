import { useState } from "preact/hooks";
import type { Problem } from "../../api/types";
import { capital } from "../../lib/format";
import { problemsOf } from "../../lib/older";
import { usePool } from "../../store/live";
import { Button, Card } from "../../ui";
import { useFix, WayButton } from "../../ui/Advice";
import { firstRows, helpOf, subjectWay, TONES } from "./problems";

const SEVERITIES = { error: "Error", warning: "Warning", info: "Hint" };

function Row({ problem, alike, first }: { problem: Problem; alike: number; first: boolean }) {
  const { severity, title, text, subject } = problem;
  const { words, buttons } = useFix(problem.fix, problem, problem);
  const toSubject = subjectWay(problem, usePool());
  const ways = buttons.length === 0 && toSubject ? [toSubject] : buttons;
  // The text may begin with the name of its subject, which keeps its small letter.
  const details = subject.name && text.startsWith(subject.name) ? text : capital(text);
  return (
    <li class={TONES[severity]}>
      <div>
        <span class="unseen">{SEVERITIES[severity]}: </span>
        <strong>{title}</strong>
        {alike > 0 && <span class="muted"> and {alike} more like it</span>}
        {details && <p class="muted">{details.replace(/\.?$/, ".")}</p>}
        <p>{words} <a href={helpOf(problem)}>Explain<span class="unseen"> this problem</span></a></p>
      </div>
      <div class="row">
        {ways.map((way, at) => <WayButton key={way.text} way={way} look={first && at === 0 && severity !== "info" ? "primary" : "plain"} />)}
      </div>
    </li>
  );
}

export function ProblemList() {
  const { status } = usePool();
  const problems = problemsOf(status);
  const [whole, setWhole] = useState(false);
  const first = firstRows(problems);
  const rows = whole ? problems.map((problem) => ({ problem, alike: 0 })) : first;
  if (problems.length === 0) return null;
  const toggle = <Button small kind="quiet" onClick={() => setWhole(!whole)}>{whole ? "Show fewer" : `Show all ${problems.length}`}</Button>;
  return (
    <Card title="To do" actions={problems.length > first.length && toggle}>
      <ol class="rows todos" aria-label="Problems">
        {rows.map((row, at) => <Row key={`${row.problem.code} ${row.problem.subject.id ?? ""} ${at}`} {...row} first={at === 0} />)}
      </ol>
      {whole && Boolean(status?.problems_left_out) && <p class="hint">{status?.problems_left_out} more are not listed.</p>}
    </Card>
  );
}
