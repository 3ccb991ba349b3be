// The problems that the web UI shows, from a node's status or from a machine's checks. Pure.
import type { Finding, Problem, Status } from "../api/schema.ts";
import { sentenceStart } from "./format.ts";

/** `withoutData` marks a problem that has only its sentences, so that the web UI cannot fill in its own text. */
export type Shown = Problem & { withoutData?: boolean };

/** Converts a check that has not passed. */
export function problemOfFinding(finding: Finding): Problem {
  const { code, text, fix, next, other } = finding;
  return {
    code: finding.problem_code ?? code,
    severity: finding.problem_severity ?? (finding.severity === "problem" ? "error" : "info"),
    subject: finding.subject ?? { type: "pool", id: "", name: "" },
    values: finding.values ?? {},
    title: sentenceStart(text),
    text: "",
    fix,
    next,
    other,
  };
}

/** Returns the problems of the node that serves the web UI. */
export const problemsOf = (status: Status | undefined): Problem[] => status?.problems ?? [];
