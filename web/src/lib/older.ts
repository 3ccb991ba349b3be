// Extracts steps from the messages of nodes without the "problems" feature. No other file parses messages. Pure.
import type { Advice, Alarm, Finding, Machine, Problem, Status, Step } from "../api/schema.ts";
import type { Pool } from "../store/pool.ts";
import { sentenceStart } from "./format.ts";

/** `withoutData` marks a problem from a node that sends only its sentences, so that the web UI cannot fill in its own text. */
export type Shown = Problem & { withoutData?: boolean };

/** For these commands, which take a machine or a VM, the action has the same name as the command. */
const FOR_NODE = ["drain", "revoke", "takeover", "uncordon", "unlock", "why"];
const FOR_VM = ["backup", "move", "protect", "prove", "restart", "start", "stop", "thaw"];
const PLAIN: Partial<Record<string, string>> = {
  backups: "list-backups",
  enroll: "enroll",
  nodes: "list-nodes",
  ps: "list-vms",
  thaw: "thaw",
  trash: "list-trash",
};
const COMMAND = /(?:sudo )?ppn ([a-z]+)(?: USER@HOST|( [a-z0-9][\w-]*)( --words "[^"]*")?)?/g;

const isOlder = ({ features }: Machine) => features?.includes("problems") !== true;

/** `isName` distinguishes a name from the next word of the sentence. A command that does not name a VM applies to `vm`. */
function stepsIn(text: string, isName: (word: string) => boolean, vm?: string): Step[] {
  return [...text.matchAll(COMMAND)].flatMap(({ 0: command, 1: verb = "", 2: word = "", 3: words = "" }): Step[] => {
    const name = word.trim();
    const key = FOR_NODE.includes(verb) ? "node" : FOR_VM.includes(verb) ? "vm" : undefined;
    if (key && name && isName(name)) return [{ action: words ? "unlock-disk" : verb, arguments: { [key]: name }, command }];
    const action = Object.hasOwn(PLAIN, verb) ? PLAIN[verb] : undefined;
    return action ? [{ action, arguments: vm === undefined ? {} : { vm }, command: command.slice(0, command.length - word.length) }] : [];
  });
}

/** Returns the steps in `advice`. If there are none and the pool has an older node, extracts them from the text. */
export function stepsOf(advice: Advice | undefined, text: string, pool: Pool, vm?: string): Step[] {
  if (advice?.next) return advice.other ? [advice.next, advice.other] : [advice.next];
  if (pool.status?.problems !== undefined && !pool.machines.some(isOlder)) return [];
  return stepsIn(text, (word) => [...pool.machines, ...pool.vms].some(({ name }) => name === word), vm);
}

function problemOf({ code, text, fix }: Alarm, severity: Problem["severity"]): Shown {
  const [, cause, words] = /^the disk of node \S+ is locked(?: \((.*)\))?, .*: ([a-z ]+)$/.exec(text) ?? [];
  // Accept any name, because a revoked machine is not listed. In an alarm, these commands are always followed by a name or by an uppercase
  // placeholder.
  const [next, other] = stepsIn(fix, () => true);
  const shown = code === "unsealed" ? { action: "show-sealing", arguments: {}, command: "ppn sealing" } : next;
  const title = sentenceStart(text);
  return {
    code,
    severity,
    subject: { type: "pool", id: "", name: "" },
    values: { cause, words },
    title,
    text: "",
    fix,
    next: shown,
    other,
    withoutData: true,
  };
}

/** Converts a check that has not passed. Nodes up to 0.5.0 send neither its values nor the severity of its problem. */
export function problemOfFinding(finding: Finding): Shown {
  const { code, problem_code: problemCode, severity, problem_severity: problemSeverity, subject, values, next, other } = finding;
  const older = problemOf(finding, severity === "problem" ? "error" : "info");
  const steps = next ? { next, other } : {};
  const known = { ...older, ...steps, code: problemCode ?? code, subject: subject ?? older.subject };

  return values && problemSeverity ? { ...known, next, other, severity: problemSeverity, values, withoutData: false } : known;
}

/** Returns the problems of the node that serves the web UI. For an older node, converts its alarms and findings. */
export function problemsOf(status: Status | undefined): Shown[] {
  return (
    status?.problems ?? [
      ...(status?.alarms ?? []).map((alarm) => problemOf(alarm, "error")),
      ...(status?.findings ?? []).filter(({ severity }) => severity === "problem").map((finding) => problemOf(finding, "warning")),
    ]
  );
}
