// What the screen of a VM says about it. Pure.
import type { Advice, Machine, Problem, Vm } from "../../api/types";
import { bytes, capital, count, duration } from "../../lib/format";
import { appFails, hasCopy, inStep, runsVms, type Shown, type Tone } from "../../lib/states";

export interface Port {
  vm_id: string;
  domain: string;
  port: number;
  vm_port: number;
  protocol: "tcp" | "udp";
  node: string;
  lan_only: boolean;
  addresses: string[];
  problem: string;
  problem_advice?: Advice;
}

export const isOutOfReach = (vm: Vm): boolean => vm.state === "lost" || vm.state === "unknown";
export const isOn = (vm: Vm): boolean => ["starting", "running", "paused", "stopping"].includes(vm.state);

export function sizeText({ vcpus = 1, memory_bytes, disk_bytes }: Pick<Vm, "vcpus" | "memory_bytes" | "disk_bytes">): string {
  return `${count(vcpus, "CPU")}, ${bytes(memory_bytes)} memory${disk_bytes ? `, ${bytes(disk_bytes)} disk` : ""}`;
}

export function growthText(vm: Vm): string {
  if (vm.disk_usage?.grows_live) return "People can work on, and have the new room in about a minute.";
  if (vm.windows) return "To use the new room, choose Extend Volume in its Disk Management.";
  return vm.no_cloud_init || vm.from_iso
    ? "To use the new room, extend the volume inside the VM."
    : "It gets the new room when it next starts.";
}

/** Why it is in its state, unless that needs no words. */
export function stateNote(vm: Vm, problems: readonly Problem[] = []): { tone: Tone; text: string; advice?: Advice } | undefined {
  const said = capital(vm.problem || vm.reason || "").replace(/([^.])$/, "$1.");
  const advice = vm.problem ? vm.problem_advice : vm.reason_advice;
  const note = (tone: Tone, ...sentences: string[]) => ({
    tone,
    text: sentences.filter(Boolean).join(" "),
    advice: sentences.includes(said) ? advice : undefined,
  });
  switch (vm.state) {
    case "lost":
      if (problems.some(({ code, subject }) => code === "disk-locked" && subject.name === vm.node))
        return note("bad", `The disk of its machine ${vm.node} is locked, and the VM on it is whole. Home says how to go on.`);
      if (problems.some(({ code, subject }) => code === "disk-missing" && subject.name === vm.node))
        return note("bad", `Its machine ${vm.node} lacks the disk that has this VM. Home says how to go on.`);
      if (problems.some(({ code, subject }) => ["out-of-power", "silent-since-cut"].includes(code) && subject.name === vm.node))
        return note("bad", `Its machine ${vm.node} is not back from a power cut. Home says how to go on.`);
      return note(
        "bad",
        `Its machine ${vm.node} does not answer. The VM was last seen ${vm.last_state ?? "there"}. Switch that machine on${hasCopy(vm) ? ", or start the VM from its copy" : ""}.`,
      );
    case "unknown":
      return note("warn", `${vm.node} has a newer PPN than this machine. Upgrade this one.`);
    case "failed":
      return note("bad", said || "It failed.", "Remove the cause, then start it again.");
    case "damaged":
      return note("bad", "PPN cannot read the record of this VM. Its disk is not damaged.", said);
    case "waiting":
      return note("warn", vm.locked ? "It starts as soon as its machine has the key." : "It starts by itself as soon as it can.", said);
    case "paused":
      return note("warn", "It stands still, and loses nothing.", said);
    case "running":
      if (vm.sync_state === "waiting") return note("bad", "It cannot save until another machine answers. Home says how to go on.");
      if (appFails(vm)) return note("bad", "The VM runs, but its app does not answer.", said || "A restart may help.");
      if (vm.problem) return note("warn", said);
      return vm.ready === false && !vm.no_cloud_init ? note("busy", "Its first boot has not finished yet.") : undefined;
    default:
      return said ? note("quiet", said) : undefined;
  }
}

export function copyAge(vm: Vm, now: number): Shown {
  const where = vm.copy_node ?? "another machine";
  if (inStep(vm)) return { tone: "good", word: `On ${where}` };
  if (hasCopy(vm))
    return {
      tone: vm.copy_state === "current" && !vm.copy_down ? "good" : "warn",
      word: `On ${where}, ${duration(now - (vm.copy_unix_ms ?? now))} old`,
    };
  if ((vm.copy ?? "off") === "off") return { tone: "quiet", word: "Switched off" };
  if (vm.copy_state === "first")
    return { tone: "busy", word: `On its way to ${where}${vm.copy_left_s ? `, about ${duration(vm.copy_left_s * 1000)} left` : ""}` };
  if (vm.copy_state === "damaged") return { tone: "bad", word: `Damaged on ${where}` };
  return { tone: "warn", word: "None yet" };
}

/** The state of synchronous replication. The texts lack their capital and their full stop. */
export function syncState(vm: Vm): Shown & { texts: string[] } {
  const risk = `if ${vm.node} dies, the latest changes are lost`;
  const shown = (tone: Tone, word: string, ...texts: (string | false | undefined)[]) => ({
    tone,
    word,
    texts: [...texts, vm.sync_cost ?? "its cost is measured when it runs and has a copy"].filter((text) => typeof text === "string"),
  });
  if (!vm.sync) return { tone: "quiet", word: "Not copied at once", texts: hasCopy(vm) && !isOutOfReach(vm) ? [risk] : [] };
  if (inStep(vm) && vm.windows && vm.encrypted) {
    return shown("warn", "Partly in step", "an encrypted Windows VM may still lose what a database has saved since the copy's last update");
  }
  if (inStep(vm) && vm.sync_unflushed) return shown("warn", "Partly in step", "the app does not save files at once");
  if (inStep(vm)) {
    const unwitnessed = "without a third machine as its witness, a takeover gives only the last second that is certain";
    return shown(
      "good",
      "In step",
      `every save is on ${vm.node} and on ${vm.copy_node ?? ""}`,
      !vm.sync_witnessed && unwitnessed,
      !vm.restart_elsewhere && vm.keeper_note,
    );
  }
  const slow = vm.sync_overdue ? "warn" : "busy";
  switch (vm.state === "lost" ? "unknown" : vm.sync_state) {
    case "idle":
      return shown("quiet", "Copied whenever it runs");
    case "off":
    case "catching-up":
      return shown(slow, "Catching up", `until that is done, ${risk}`);
    case "paused":
      return shown(slow, "Paused for other work", `until that is done, ${risk}`);
    case "degraded":
      return shown("warn", "Not in step", vm.sync_note, risk);
    case "waiting":
      return shown("bad", "Waits for another machine", vm.sync_note);
    default:
      return { tone: "warn", word: "Not known", texts: vm.state === "lost" ? ["a takeover first shows what the copy has"] : [] };
  }
}

/** After repeated faults PPN pauses for up to half an hour, also if the owner has mended the cause. */
export const mayRetrySync = (vm: Vm): boolean => vm.sync_state === "degraded" && hasCopy(vm) && !vm.copy_down;

/** What becomes of it if its machine dies. */
export function fate(vm: Vm): string {
  if (hasCopy(vm) && vm.copy_down) return `Its copy helps only when ${vm.copy_node ?? ""} is back`;
  if (vm.has_keepers) return "It restarts from its copy by itself";
  return hasCopy(vm) ? "You start it from its copy" : vm.backup_unix_ms ? "You restore its backup" : "It is lost";
}

/** What follows from a copy on this machine, if it runs no VMs. */
export function holderLimit(name: string | undefined, machines: readonly Machine[]): string | undefined {
  const holder = machines.find((machine) => machine.name === name);
  return holder && !runsVms(holder) ? `${holder.name} runs no VMs, so a takeover first moves the copy to a machine that does` : undefined;
}

/** Where people find a published port. Only an address of the usual form, at a usual web port, becomes a link. */
export function portPlaces(port: Port): { text: string; link?: string }[] {
  const place = (text: string, scheme: string | undefined) =>
    scheme && /^[\w.:[\]-]+$/.test(text) ? { text, link: `${scheme}://${text}` } : { text };
  if (port.domain !== "") return [place(port.domain, "https")];
  const schemes: Partial<Record<number, string>> = { 80: "http", 8000: "http", 8080: "http", 443: "https", 8443: "https" };
  const scheme = port.protocol === "tcp" ? schemes[port.vm_port] : undefined;
  if (port.addresses.length === 0) return [{ text: `Port ${port.port}` }];
  const smb = port.protocol === "tcp" && port.port === 445; // Windows takes no port in such an address
  return port.addresses.map((address) =>
    place(address.includes(":") ? `[${address}]:${port.port}` : smb ? `\\\\${address}` : `${address}:${port.port}`, scheme),
  );
}
