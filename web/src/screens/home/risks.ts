// The risks on Home: the daemon's problems, and whatever else its what-if result knows. Pure.
import type { Problem, WhatIf } from "../../api/schema.ts";
import { problemsOf, type Shown } from "../../lib/problems.ts";
import { isDown } from "../../lib/states.ts";
import type { Pool } from "../../store/pool.ts";
import { members } from "./status.ts";

type Loss = WhatIf["nodes"][number];

/** These problems already say that a VM's replica is missing or out of date. */
const REPLICA_CODES = ["copy-missing", "copy-old", "copy-damaged", "disk-corrupt"];

/** Whether a problem already asks for the action that would make it safe to lose the machine. */
function isReported({ node, code, cause_code: cause, next, effect }: Loss, problems: readonly Problem[]): boolean {
  return problems.some(
    (problem) =>
      problem.code === code ||
      (problem.code === "what-if" && problem.subject.name === node) ||
      (code === "vpn" && problem.values.cause_code === code) ||
      (problem.code === "first-copy" && cause === "first-copy") ||
      (problem.code === "no-copy" && next?.action === "protect") ||
      (REPLICA_CODES.includes(problem.code) && problem.subject.name === effect?.values?.vm),
  );
}

/** Describes the loss of a machine in the form of the daemon's own "what-if" problem, whose text is chosen by `cause_code`. */
function risksOf(loss: Loss, id: string, problems: readonly Problem[]): Problem[] {
  const { node, code, next, other, sentence = "", fix = "" } = loss;
  const risk = (severity: Problem["severity"], values: Problem["values"], more?: Partial<Shown>): Shown => ({
    code: "what-if",
    severity,
    subject: { type: "node", id, name: node },
    values,
    title: `Prepare for a failure of ${node}`,
    text: "",
    fix: "",
    ...more,
  });

  const risks: Problem[] = [];
  if (!loss.safe && !isReported(loss, problems)) {
    const values = { cause_code: code, sentence, advice: fix };
    const underWay = { code: "first-copy", values: { sentence } };
    risks.push(
      loss.cause_code === "first-copy" ? risk("info", {}, underWay) : risk("warning", values, { text: sentence, fix, next, other }),
    );
  }

  // No problem of the daemon describes these, so they bring their own text.
  const drawback = (cause: string, title: string, text: string) => risk("info", { cause_code: cause }, { title, text, withoutData: true });
  if (loss.needs_paper && !problems.some((problem) => problem.code === "no-helper" || problem.values.cause_code === "keys"))
    risks.push(drawback("keys", "Keep the recovery phrase at hand", `If ${node} failed, you would need it to unlock an encrypted VM.`));
  if (loss.usb_vm !== undefined)
    risks.push(drawback("usb", `A USB device depends on ${node}`, `If ${node} failed, ${loss.usb_vm} would start without it.`));
  if (loss.outbound_vm !== undefined) {
    const text = `If ${node} failed, ${loss.outbound_vm} would start on another network, where its allowed addresses are blocked.`;
    risks.push(drawback("outbound", `Access to office devices depends on ${node}`, text));
  }
  return risks;
}

/** The daemon reports only the worst loss as a problem. This adds the other machines, and the drawbacks of a loss that is survivable. */
export function allRisks(pool: Pool): Problem[] {
  const problems = problemsOf(pool.status);
  const machines = members(pool);
  // With one machine, or while one is off, a single problem already covers every further loss.
  if (machines.length < 2 || machines.some(isDown)) return problems;

  const all = [...problems];
  for (const loss of pool.whatIf?.nodes ?? []) all.push(...risksOf(loss, machines.find(({ name }) => name === loss.node)?.id ?? "", all));
  return [...all.filter(({ severity }) => severity !== "info"), ...all.filter(({ severity }) => severity === "info")];
}
