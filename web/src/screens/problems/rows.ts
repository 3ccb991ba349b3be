// Orders and groups the daemon's problems for a list. Pure.
import type { Problem } from "../../api/schema.ts";
import { displayName } from "../../lib/names.ts";
import { problemsOf } from "../../lib/problems.ts";
import { href } from "../../lib/route.ts";
import type { Tone } from "../../lib/states.ts";
import type { StepControl } from "../../lib/steps.ts";
import { findVm, type Pool, vmKey } from "../../store/pool.ts";

export const ROWS_AT_FIRST = 3;
export const TONES: Record<Problem["severity"], Tone> = { error: "bad", warning: "warn", info: "quiet" };

export const urgentCount = ({ status }: Pool): number => problemsOf(status).filter(({ severity }) => severity === "error").length;
export const helpOf = ({ code }: Problem): string => `/help/reference/problems.html#${encodeURIComponent(code)}`;

export const isMassChange = ({ code, values }: Problem): boolean =>
  code === "app-problem" && values.codes?.includes("mass-change") === true;

/** Moves a mass change to the top. It often fills the disk, and growing the disk first would let it damage more files. */
export const byUrgency = (problems: readonly Problem[]): Problem[] => [
  ...problems.filter(isMassChange),
  ...problems.filter((problem) => !isMassChange(problem)),
];

/** Identifies a row, so that its details stay open while other problems come and go. */
export function keyOf(problem: Problem, problems: readonly Problem[]): string {
  const twins = problems.filter(({ code, subject }) => code === problem.code && subject.id === problem.subject.id);
  return `${problem.code} ${problem.subject.id} ${twins.indexOf(problem)}`;
}

/** Returns one problem for each of the most urgent codes, so that many problems with one code do not hide the others. */
export function firstRows(problems: readonly Problem[]): { problem: Problem; alike: number }[] {
  const rows = new Map<string, { problem: Problem; alike: number }>();
  for (const problem of problems) {
    const row = rows.get(problem.code);
    if (row) row.alike++;
    else rows.set(problem.code, { problem, alike: 0 });
  }
  return [...rows.values()].slice(0, ROWS_AT_FIRST);
}

/** Links to the problem's machine or VM, for a problem whose steps have no button. */
export function subjectLink({ subject: { type, id, name } }: Problem, pool: Pool): StepControl | undefined {
  const vm = type === "vm" && findVm(pool, id || name);
  if (vm) return { kind: "link", text: `Open ${displayName(vm)}`, href: href("vms", vmKey(pool, vm)) };
  const known = type === "node" && pool.machines.some((machine) => machine.name === name);
  return known ? { kind: "link", text: `See ${name}`, href: href("machines", name) } : undefined;
}
