// The texts on a VM's screen. Pure.
import type { Advice, Machine, Port, Problem, Vm } from "../../api/schema.ts";
import { bytes, capital, count, duration } from "../../lib/format.ts";
import { appFails, hasReplica, inSync, runsVms, type Shown, type Tone } from "../../lib/states.ts";
import { isShare } from "../shared/apps.ts";

export const isOutOfReach = (vm: Vm): boolean => vm.state === "lost" || vm.state === "unknown";
export const isOn = (vm: Vm): boolean => ["starting", "running", "paused", "stopping"].includes(vm.state);

export const dataDisksText = (sizes: number[]): string =>
  `${count(sizes.length, "data disk")} (${sizes.map((size) => bytes(size)).join(", ")})`;

export function sizeText({
  vcpus = 1,
  memory_bytes,
  disk_bytes,
  data_disks = [],
}: Pick<Vm, "vcpus" | "memory_bytes" | "disk_bytes" | "data_disks">): string {
  const data = data_disks.length > 0 ? `, ${dataDisksText(data_disks)}` : "";
  return `${count(vcpus, "CPU")}, ${bytes(memory_bytes)} memory${disk_bytes ? `, ${bytes(disk_bytes)} disk` : ""}${data}`;
}

/** The line below the title. */
export function leadText(vm: Vm): string {
  if (!vm.app) return `On ${vm.node} · ${sizeText(vm)}`;
  return `${isShare(vm) ? "File server" : "An app"} on ${vm.node}`;
}

export function growthText(vm: Vm): string {
  if (vm.data_disks?.length) return "To use the extra space, restart the VM from PPN, and extend the volume inside it if necessary.";
  if (vm.disk_usage?.grows_live) return "The extra space is available in about a minute, without interrupting anyone’s work.";
  if (vm.windows) return "To use the extra space, choose Extend Volume in Windows Disk Management.";
  return vm.no_cloud_init || vm.from_iso
    ? "To use the extra space, extend the volume inside the VM."
    : "The extra space is available the next time the VM starts.";
}

const STATE_PROBLEMS = ["sync-waiting", "vm-damaged", "vm-failed", "vm-frozen", "vm-locked", "vm-paused", "vm-waiting"];

/**
 * Explains the VM's state. Returns undefined if no explanation is needed, or if one of the VM's problems gives it. There may be no such
 * problem, because the daemon leaves out those that follow from another.
 */
export function stateNote(vm: Vm, problems: readonly Problem[] = []): { tone: Tone; text: string; advice?: Advice } | undefined {
  if (problems.some(({ code, subject }) => subject.id === vm.id && STATE_PROBLEMS.includes(code))) return undefined;

  const reason = capital(vm.problem || vm.reason || "").replace(/([^.])$/, "$1.");
  const advice = vm.problem ? vm.problem_advice : vm.reason_advice;
  const note = (tone: Tone, ...sentences: string[]) => ({
    tone,
    text: sentences.filter(Boolean).join(" "),
    advice: sentences.includes(reason) ? advice : undefined,
  });
  switch (vm.state) {
    case "lost":
      if (problems.some(({ code, subject }) => code === "disk-locked" && subject.name === vm.node))
        return note("bad", `The disk of the machine ${vm.node} is locked, but this VM is intact. See the Home screen for next steps.`);
      if (problems.some(({ code, subject }) => code === "disk-missing" && subject.name === vm.node))
        return note("bad", `The disk that stores this VM is missing from the machine ${vm.node}. See the Home screen for next steps.`);
      if (problems.some(({ code, subject }) => ["out-of-power", "silent-since-cut"].includes(code) && subject.name === vm.node))
        return note("bad", `The machine ${vm.node} has not come back after a power cut. See the Home screen for next steps.`);
      return note(
        "bad",
        `The machine ${vm.node} is not responding. The VM was last seen ${vm.last_state ?? "there"}. Turn the machine on${hasReplica(vm) ? ", or start the VM from its replica" : ""}.`,
      );
    case "unknown":
      return note("warn", `${vm.node} runs a newer version of PPN than the machine that serves this web UI. Upgrade the older machine.`);
    case "failed":
      return note("bad", reason || "The VM has failed.", "Fix the cause, then start the VM again.");
    case "damaged":
      return note("bad", "PPN cannot read this VM’s configuration record. Its disk is not damaged.", reason);
    case "waiting":
      return note(
        "warn",
        vm.locked
          ? "The VM will start as soon as its machine has the encryption key."
          : "The VM will start automatically as soon as it can.",
        reason,
      );
    case "paused":
      return note("warn", "The VM is paused. No data has been lost.", reason);
    case "running":
      if (vm.sync_state === "waiting")
        return note("bad", "The VM cannot write to its disk until another machine responds. See the Home screen for next steps.");
      if (appFails(vm)) return note("bad", "The VM is running, but its app is not responding.", reason || "A restart may help.");
      if (vm.problem) return note("warn", reason);
      return vm.ready === false && !vm.no_cloud_init ? note("busy", "The VM is still completing its first boot.") : undefined;
    default:
      return reason ? note("quiet", reason) : undefined;
  }
}

export function replicaAge(vm: Vm, now: number): Shown {
  const where = vm.copy_node ?? "another machine";
  if (inSync(vm)) return { tone: vm.copy_state === "behind" ? "warn" : "good", word: `On ${where}` };
  if (hasReplica(vm))
    return {
      tone: vm.copy_state === "current" && !vm.replica_down ? "good" : "warn",
      word: `On ${where}, ${duration(now - (vm.copy_unix_ms ?? now))} old`,
    };
  if ((vm.copy ?? "off") === "off") return { tone: "quiet", word: "Switched off" };
  if (vm.copy_state === "first")
    return { tone: "busy", word: `Replicating to ${where}${vm.copy_left_s ? `, about ${duration(vm.copy_left_s * 1000)} left` : ""}` };
  if (vm.copy_state === "damaged") return { tone: "bad", word: `Damaged on ${where}` };
  return { tone: "warn", word: "None yet" };
}

/** Describes the state of synchronous replication. The caller capitalises each text and adds a full stop. */
export function syncState(vm: Vm): Shown & { texts: string[] } {
  const risk = `the latest changes are lost if ${vm.node} fails`;
  const shown = (tone: Tone, word: string, ...texts: (string | false | undefined)[]) => ({
    tone,
    word,
    texts: [...texts, vm.sync_cost ?? "the slowdown will be measured once the VM is running and has a replica"].filter(
      (text) => typeof text === "string",
    ),
  });
  if (!vm.sync) return { tone: "quiet", word: "Off", texts: hasReplica(vm) && !isOutOfReach(vm) ? [risk] : [] };
  if (inSync(vm) && vm.windows && vm.encrypted) {
    return shown(
      "warn",
      "Partly in sync",
      "an encrypted Windows VM may still lose database writes made since the replica was last updated",
    );
  }
  if (inSync(vm) && vm.sync_unflushed) return shown("warn", "Partly in sync", "the app does not write files to disk immediately");
  if (inSync(vm)) {
    const unwitnessed = "without a third machine as a witness, a failover can only confirm that the data is complete up to a specific time";
    return shown(
      "good",
      "In sync",
      `every save is stored on both ${vm.node} and ${vm.copy_node ?? ""}`,
      !vm.sync_witnessed && unwitnessed,
      !vm.restart_elsewhere && vm.keeper_note,
    );
  }
  const slow = vm.sync_overdue ? "warn" : "busy";
  switch (vm.state === "lost" ? "unknown" : vm.sync_state) {
    case "idle":
      return shown("quiet", "Syncs when running");
    case "off":
    case "catching-up":
      return shown(slow, "Catching up", `until this finishes, ${risk}`);
    case "paused":
      return shown(slow, "Paused for another task", `until the task finishes, ${risk}`);
    case "degraded":
      return shown("warn", "Out of sync", vm.sync_note, risk);
    case "waiting":
      return shown("bad", "Waiting for a machine", vm.sync_note);
    default:
      return {
        tone: "warn",
        word: "Unknown",
        texts: vm.state === "lost" ? ["you can review the state of the replica before you fail over"] : [],
      };
  }
}

/** After repeated failures, PPN waits up to half an hour before retrying, even if the owner has already fixed the cause. */
export const mayRetrySync = (vm: Vm): boolean => vm.sync_state === "degraded" && hasReplica(vm) && !vm.replica_down;

/** Describes what happens to the VM if its machine fails. */
export function fate(vm: Vm): string {
  if (hasReplica(vm) && vm.replica_down) return `Failover is not possible until ${vm.copy_node ?? ""} is back`;
  if (vm.has_keepers) return "The VM restarts from its replica automatically";
  return hasReplica(vm)
    ? "You can start the VM from its replica"
    : vm.backup_unix_ms
      ? "You can restore the VM from a backup"
      : "The VM is lost";
}

/** Describes the consequence of storing a replica on a machine that cannot run VMs. Returns undefined for other machines. */
export function targetLimitation(name: string | undefined, machines: readonly Machine[]): string | undefined {
  const target = machines.find((machine) => machine.name === name);
  return target && !runsVms(target)
    ? `${target.name} does not run VMs, so a failover first moves the replica to a machine that does`
    : undefined;
}

const RECORD_STATES = { ok: "Set.", wrong: "Not set yet.", unchecked: "Not checked." };

export interface DnsRecord {
  label: string;
  /** Empty while it is unknown. */
  value: string;
  state: string;
}

/** The records that an internal domain needs: those at the DNS provider, and then the one in the office. */
export function internalRecords({ addresses, setup }: Port): DnsRecord[] {
  if (!setup) return [];
  const noAccount = setup.awaits_account
    ? "Waiting for the app’s account at Let’s Encrypt."
    : "It must name the ACME account of the VM’s web server, which answers challenges on port 402.";
  return [
    ...addresses.map((value) => ({
      label: `${value.includes(":") ? "AAAA" : "A"} record at your DNS provider`,
      value,
      state: RECORD_STATES[setup.public_dns],
    })),
    {
      label: "CAA record at your DNS provider",
      value: setup.caa,
      state: setup.caa || setup.caa_dns === "ok" ? RECORD_STATES[setup.caa_dns] : noAccount,
    },
    {
      label: "A record in the office’s router",
      value: setup.office_address,
      state: setup.office_address ? RECORD_STATES[setup.office_dns] : "The VM has no address in the office.",
    },
  ];
}

/** The addresses of a published port. An address becomes a link only if it is well formed and the VM's port is a common web port. */
export function portEndpoints(port: Port): { text: string; link?: string }[] {
  const endpoint = (text: string, scheme: string | undefined) =>
    scheme && /^[\w.:[\]-]+$/.test(text) ? { text, link: `${scheme}://${text}` } : { text };
  if (port.domain !== "") return [endpoint(port.domain, "https")];
  const schemes: Partial<Record<number, string>> = { 80: "http", 8000: "http", 8080: "http", 443: "https", 8443: "https" };
  const scheme = port.protocol === "tcp" ? schemes[port.vm_port] : undefined;
  if (port.addresses.length === 0) return [{ text: `Port ${port.port}` }];
  const smb = port.protocol === "tcp" && port.port === 445; // A UNC path cannot include a port.
  return port.addresses.map((address) =>
    endpoint(address.includes(":") ? `[${address}]:${port.port}` : smb ? `\\\\${address}` : `${address}:${port.port}`, scheme),
  );
}
