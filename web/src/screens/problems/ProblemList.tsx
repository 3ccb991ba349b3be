import { useState } from "preact/hooks";
import type { Problem } from "../../api/schema.ts";
import { problemsOf } from "../../lib/problems.ts";
import { usePool } from "../../store/live.ts";
import { Button, Card } from "../../ui/index.ts";
import { ProblemRow } from "./ProblemRow.tsx";
import { byUrgency, firstRows, keyOf } from "./rows.ts";

export function Problems({ problems, leftOut = 0, withReason }: { problems: Problem[]; leftOut?: number; withReason?: boolean }) {
  const [showAll, setShowAll] = useState(false);
  if (problems.length === 0) return null;

  const first = firstRows(problems);
  const rows = showAll ? problems.map((problem) => ({ problem, alike: 0 })) : first;
  const toggle = (
    <Button small kind="quiet" onClick={() => setShowAll(!showAll)}>
      {showAll ? "Show fewer" : `Show all ${problems.length}`}
    </Button>
  );

  return (
    <Card title="To do" actions={problems.length > first.length && toggle}>
      <ol class="rows" aria-label="Problems">
        {rows.map((row, at) => (
          <ProblemRow
            key={keyOf(row.problem, problems)}
            {...row}
            withReason={withReason}
            primary={at === 0 && row.problem.severity !== "info"}
          />
        ))}
      </ol>
      {showAll && leftOut > 0 && <p class="hint">{leftOut} more are not listed.</p>}
    </Card>
  );
}

/** The pool's problems, as Home has selected them. */
export function ProblemList({ problems }: { problems: Problem[] }) {
  const { status } = usePool();
  return <Problems problems={byUrgency(problems)} leftOut={status?.problems_left_out} />;
}

/** The problems of one machine or VM. `except` lists the codes that the screen already explains in its own way. */
export function ProblemsOf({ id, except = [] }: { id: string; except?: readonly string[] }) {
  const problems = problemsOf(usePool().status).filter(({ code, subject }) => subject.id === id && !except.includes(code));
  return <Problems problems={byUrgency(problems)} withReason />;
}
