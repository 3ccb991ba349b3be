// The pool's status in a few words, for the top of Home. It is derived from data, never from the daemon's sentences. Pure.
import type { Machine, Problem, Status, Vm } from "../../api/schema.ts";
import { ago, count, list } from "../../lib/format.ts";
import { displayName } from "../../lib/names.ts";
import { problemsOf } from "../../lib/problems.ts";
import { isDown, type Tone, vmState } from "../../lib/states.ts";
import type { Pool } from "../../store/pool.ts";
import { isMassChange } from "../problems/rows.ts";

export interface PoolStatus {
  tone: Tone;
  title: string;
  text: string;
}

/** The warnings that people would already notice. The other warnings are risks, or appear in a VM's own state. */
const OUTAGES = ["usb-missing", "no-path", "mtu-too-small", "relay-unreachable", "address-taken"];
/** A VM in one of these states is down although nobody stopped it. */
const DOWN: Vm["state"][] = ["lost", "failed", "damaged", "paused", "waiting"];

/** Omits the disposable VMs of a self-test, which have a mark in their ID (src/lib/model/selftest_id.h). */
export const ownersVms = ({ vms }: Pool): Vm[] => vms.filter(({ id }) => !id.includes("5e-9f7e-57ed"));
export const members = ({ machines }: Pool): Machine[] => machines.filter(({ state }) => state !== "left");

const are = (items: readonly unknown[], what: string) => count(items.length, `${what} is`, `${what}s are`);
const need = (items: readonly unknown[], what: string) => `${count(items.length, `${what} needs`, `${what}s need`)} your attention`;
const names = (vms: readonly Vm[]) => list(vms.map(displayName));
const affects = (vms: readonly Vm[]) => `This affects ${names(vms)}.`;
const allProblems = (status: Status | undefined): Problem[] => [...problemsOf(status), ...(status?.implied_problems ?? [])];

function outsidePool({ status }: Pool): PoolStatus | undefined {
  if (status === undefined || status.phase === "member") return undefined;
  if (status.phase_code === "revoked") return { tone: "bad", title: "This machine was removed from the pool", text: "" };
  const text = status.words ? `It is waiting to be admitted. Its verification words are: ${status.words}` : "";
  return { tone: "warn", title: "This machine has not joined a pool yet", text };
}

function ransomware({ status }: Pool): PoolStatus | undefined {
  if (!problemsOf(status).some(isMassChange)) return undefined;
  return { tone: "bad", title: "Check your files for ransomware", text: "Respond to this alarm before you fix any other problem." };
}

function machinesOff(pool: Pool): PoolStatus | undefined {
  const off = members(pool).filter(isDown);
  if (off.length === 0) return undefined;

  const lost = ownersVms(pool).filter(({ state }) => state === "lost");
  const urgent = lost.length > 0 || problemsOf(pool.status).some(({ severity }) => severity === "error");
  const text = `PPN cannot reach ${list(off.map(({ name }) => name))}. ${lost.length > 0 ? affects(lost) : ""}`;
  return { tone: urgent ? "bad" : "warn", title: `${are(off, "machine")} off`, text: text.trim() };
}

/** The VMs of a restore appear one by one, so any count would mislead until it has finished. */
function restoring({ tasks }: Pool): PoolStatus | undefined {
  if (!tasks.some(({ kind, finished }) => kind === "restore-all" && !finished)) return undefined;
  return { tone: "busy", title: "Restoring from a backup", text: "Your VMs appear below as they come back." };
}

function failures(pool: Pool): PoolStatus | undefined {
  const down = ownersVms(pool).filter(({ state }) => DOWN.includes(state));
  if (down.length > 0) return { tone: "bad", title: `${are(down, "VM")} not running`, text: affects(down) };

  // An implied error counts only if the problem that causes it is not an error itself.
  for (const problems of [problemsOf(pool.status), allProblems(pool.status)]) {
    const errors = problems.filter(({ severity }) => severity === "error");
    if (errors.length > 0) return { tone: "bad", title: need(errors, "problem"), text: "" };
  }
  return undefined;
}

function disturbances(pool: Pool): PoolStatus | undefined {
  for (const tone of ["bad", "warn"] as const) {
    const vms = ownersVms(pool).filter((vm) => vmState(vm).tone === tone);
    if (vms.length > 0) return { tone, title: need(vms, "VM"), text: affects(vms) };
  }

  const silent = pool.machines.filter(({ state }) => state === "suspect");
  if (silent.length > 0) {
    const text = `PPN is trying to reach ${list(silent.map(({ name }) => name))}.`;
    return { tone: "warn", title: `${are(silent, "machine")} not responding`, text };
  }

  const outages = problemsOf(pool.status).filter(({ code }) => OUTAGES.includes(code));
  return outages.length > 0 ? { tone: "warn", title: need(outages, "problem"), text: "" } : undefined;
}

function unknown(pool: Pool): PoolStatus | undefined {
  const { whatIf, status, machines } = pool;
  if (status && whatIf && whatIf.unknown === undefined && ownersVms(pool).every(({ state }) => state !== "unknown")) return undefined;

  const seesAll =
    machines
      .find(({ self }) => self)
      ?.rights?.split(",")
      .includes("operate") !== false;
  const text = seesAll
    ? "This machine does not have up-to-date information about every VM."
    : "This machine sees only its own VMs. Open the web UI on a machine with the operate permission.";
  return { tone: "quiet", title: "The status is not fully known", text };
}

function working(pool: Pool): PoolStatus {
  const vms = ownersVms(pool);
  const atRisk = problemsOf(pool.status).some(({ severity }) => severity === "warning") || (vms.length > 0 && !pool.whatIf?.safe);
  const unlessAtRisk = (tone: Tone) => (atRisk ? "warn" : tone);
  if (vms.length === 0) return { tone: unlessAtRisk("busy"), title: "Your pool is ready to set up", text: "" };

  const starting = vms.filter(({ state, health }) => state === "prepared" || state === "starting" || health === "starting");
  if (starting.length > 0) return { tone: unlessAtRisk("busy"), title: `${are(starting, "VM")} starting`, text: affects(starting) };

  const updating = vms.filter(({ task }) => task === "update");
  if (updating.length > 0) return { tone: unlessAtRisk("busy"), title: `${are(updating, "VM")} being updated`, text: affects(updating) };

  // PPN cannot tell whether anyone misses a stopped VM, so it is not shown as green. An app is always meant to be used.
  const stopped = vms.filter(({ state }) => state !== "running");
  if (stopped.length > 0) {
    const text = stopped.length < vms.length ? `Everything except ${names(stopped)} is running.` : "";
    return { tone: stopped.some(({ app }) => app) ? "warn" : unlessAtRisk("quiet"), title: `${are(stopped, "VM")} stopped`, text };
  }

  return { tone: unlessAtRisk("good"), title: "Everything is running", text: atRisk ? "However, there are risks to review below." : "" };
}

/** Returns the most important statement that is true. `live` is false while the web UI has no contact with its machine. */
export function poolStatus(pool: Pool, live: boolean): PoolStatus {
  if (!live) return { tone: "quiet", title: "The status is not known", text: "" };

  for (const check of [outsidePool, ransomware, machinesOff, restoring, failures, disturbances, unknown]) {
    const found = check(pool);
    if (found) return found;
  }
  return working(pool);
}

/** The figures below the status. */
export function summary(pool: Pool, now: number): string[] {
  const [machines, vms] = [members(pool), ownersVms(pool)];
  const share = (part: number, all: number, what: string) => (part === all ? count(all, what) : `${part} of ${count(all, what)}`);
  const newest = (time: (vm: Vm) => number | undefined) => vms.reduce((most, vm) => Math.max(most, time(vm) ?? 0), 0);
  const backup = newest((vm) => vm.backup_unix_ms);
  const restoreTest = newest((vm) => vm.proof_unix_ms);
  const survives = pool.whatIf?.safe === true && vms.length > 0 && !machines.some(isDown);

  return [
    `${share(machines.filter((machine) => !isDown(machine)).length, machines.length, "machine")} up`,
    vms.length === 0 ? "No VMs yet" : `${share(vms.filter((vm) => vm.state === "running").length, vms.length, "VM")} running`,
    ...(survives ? ["You can lose any one machine"] : []),
    ...(backup > 0 ? [`Last backup ${ago(backup, now)}`] : []),
    ...(restoreTest > 0 ? [`Last restore test ${ago(restoreTest, now)}`] : []),
  ];
}
