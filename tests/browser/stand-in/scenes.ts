// Pools that a lab cannot provide, such as ones with batteries and sensors, a day of figures, or 50 machines.
import type {
  Feed,
  FeedRelease,
  HistoryEntry,
  Join,
  Machine,
  Problem,
  Status,
  Step,
  Task,
  Vm,
  WhatIf,
} from "../../../web/src/api/schema.ts";
import { GIB } from "../../../web/src/lib/format.ts";

export const SCENES = ["empty", "three", "hundred", "large", "broken"] as const;
export type SceneName = (typeof SCENES)[number];

export interface Scene {
  status: Status;
  machines: Machine[];
  vms: Vm[];
  joins: Join[];
  tasks: Task[];
  history: HistoryEntry[];
  whatIf: WhatIf;
  failingDisk?: string;
  feed?: Feed;
}

export const NOW = Date.now();
export const MINUTE = 60_000;
export const uuid = (n: number): string => `01900000-0000-7000-8000-${n.toString(16).padStart(12, "0")}`;
const nodeId = (name: string) => Buffer.from(name).toString("hex").padEnd(64, "0");

export const step = (action: string, command: string, given: Step["arguments"] = {}): Step => ({ action, arguments: given, command });

export function problem(code: string, severity: Problem["severity"], more: Partial<Problem> = {}): Problem {
  return { code, severity, subject: { type: "pool", id: "", name: "bakery" }, values: {}, title: code, text: "", fix: "", ...more };
}

const about = (name: string): Problem["subject"] => ({ type: "node", id: nodeId(name), name });

function machine(name: string, index: number, more: Partial<Machine> = {}): Scene["machines"][number] {
  const memory = [16, 8, 8, 4][index % 4] ?? 8;
  return {
    id: nodeId(name),
    name,
    fingerprint: `d87a-29b0-25a0-${(0xd3c8 + index).toString(16)}`,
    address: `fd5e:71c2:9a40::${index + 1}`,
    state: "alive",
    incarnation: 0,
    self: index === 0,
    rights: "host,operate",
    version: "0.3.0",
    kvm: "boots",
    ovmf: true,
    link: "cable",
    vlans: [],
    features: [
      "uefi",
      "transfer",
      "vm-changes",
      "move",
      "copies",
      "leases",
      "backups",
      "alerts",
      "screen",
      "tpm",
      "figures",
      "web",
      "problems",
      "feed",
    ],
    cpus: memory / 2,
    memory_total_bytes: memory * GIB,
    memory_free_bytes: (memory / 2) * GIB,
    disk_total_bytes: memory * 29 * GIB,
    disk_free_bytes: memory * (12 + (index % 9)) * GIB,
    sealing: {
      state: "no-os",
      cause: "it runs Debian, where root can log in",
      fix: "move its VMs away, and install PPN OS",
      pinned: false,
    },
    power: "mains",
    labels: { room: "office" },
    ...(index % 3 > 0 && { battery_percent: 101 - (index % 3) * 2, lid_closed: true }),
    ...more,
  };
}

function vm(name: string, index: number, host: Machine, target: Machine, more: Partial<Vm> = {}): Scene["vms"][number] {
  return {
    id: uuid(index),
    request_id: uuid(index),
    name,
    node: host.name,
    node_id: host.id,
    state: "running",
    ready: true,
    image: "debian-13",
    user: "ppn",
    memory_bytes: (1 + (index % 2)) * GIB,
    vcpus: 1 + (index % 2),
    disk_bytes: 20 * GIB,
    firmware: "bios",
    isolation: "kvm",
    restart: "always",
    ipv4: `10.87.${index >> 8}.${(index % 250) + 2}`,
    created_unix_ms: NOW - 40_000 * MINUTE,
    copy: "own",
    copy_state: "current",
    copy_node: target.name,
    copy_unix_ms: NOW - 20_000,
    backup_unix_ms: NOW - 330 * MINUTE,
    proof_unix_ms: NOW - 3000 * MINUTE,
    proof_boot_s: 14,
    update: "off",
    ...more,
  };
}

function history(names: string[]): HistoryEntry[] {
  const rows = [
    [12, "anna", "web", "snapshot"],
    [95, "annas-phone", "device", "restart"],
    [330, "", "pool", "backup"],
    [1300, "ben", "cli", "move"],
    [1420, "ben", "cli", "run"],
  ] as const;
  return rows.map(([minutes, who, via, action], index) => ({
    id: `3fa2c1d0-${index}`,
    time_unix_ms: NOW - minutes * MINUTE,
    who,
    via,
    node: "office",
    action,
    subject: names[index % names.length] ?? "",
    result: "done",
  }));
}

function scene(machines: Scene["machines"], vms: Scene["vms"], problems: Problem[] = []): Scene {
  for (const each of machines) each.vm_count = vms.filter((other) => other.node_id === each.id).length;
  return {
    status: {
      network: "bakery",
      id: nodeId("office"),
      name: "office",
      version: "0.3.0",
      phase: "member",
      admin: true,
      endpoints: [{ address: "192.168.1.10", port: 51820 }],
      problems,
    },
    machines,
    vms,
    joins: [],
    tasks: [],
    history: vms.length > 0 ? history(vms.map(({ name }) => name)) : [],
    whatIf: {
      safe: true,
      sentence: "You can lose any one machine.",
      fix: "",
      nodes: machines.map(({ name }) => ({ node: name, safe: true })),
    },
  };
}

function spread(machines: Machine[], names: string[]): Scene["vms"] {
  const at = (index: number) => machines[index % machines.length] ?? machine("office", 0);
  return names.map((name, index) => vm(name, index, at(index), at(index + 1), index % 13 === 5 ? { state: "stopped" } : {}));
}

const app = (name: string, url: string): Partial<Vm> => ({
  app: name,
  app_url: url,
  health: "ok",
  update: "nightly",
  update_result: "done",
  update_unix_ms: NOW - 400 * MINUTE,
  proof_app: true,
});
const APPS: Partial<Record<string, Partial<Vm>>> = {
  files: {
    ...app("files", "\\\\files"),
    lan: true,
    lan_state: "ok",
    lan_address: "192.168.1.40",
    disk_usage: { used_bytes: 7 * GIB, total_bytes: 17 * GIB, level: "ok", grows_live: true },
  },
  wiki: app("compose", "https://wiki.ppn"),
};

function three(): Scene {
  const machines = [machine("office", 0), machine("attic", 1, { link: "wifi" }), machine("cellar", 2)];
  const vms = spread(machines, ["web", "accounts", "files", "wiki", "shop", "sandbox"]);
  return scene(
    machines,
    vms.map((each) => ({ ...each, ...APPS[each.name] })),
  );
}

export function readyFeed(): Feed & { release: FeedRelease } {
  const changes = [
    { name: "libssl3t64", from: "3.5.1-1", to: "3.5.1-1+deb13u1" },
    { name: "linux-image-6.12.43+deb13-amd64", from: "6.12.43-1" },
    { name: "linux-image-6.12.48+deb13-amd64", to: "6.12.48-1" },
    { name: "<b>bold</b>", to: "1" },
  ];
  const notes = `Fixes for the kernel.\n<img src=x> \`ppn revoke attic\` https://releases.test/${"long".repeat(30)}`;
  return {
    url: "https://releases.test/feed.txt",
    key: `RW${"Q".repeat(54)}`,
    state: "ready",
    checking: false,
    node: "office",
    checked_unix_ms: NOW,
    release: { sha256: "5f".repeat(32), version: "0.4.1", bytes: GIB / 2, packages_unix_ms: NOW, notes, compared_with: "attic", changes },
  };
}

function hundred(): Scene {
  const machines = Array.from({ length: 10 }, (_, index) => machine(index === 0 ? "office" : `desk-${index}`, index));
  const names = Array.from({ length: 100 }, (_, index) => (index === 7 ? "accounting-and-payroll-archive-2019" : `vm-${index}`));
  return scene(
    machines,
    spread(machines, names).map((each) => ({ ...each, state: "running", created_unix_ms: NOW - MINUTE })),
  );
}

function large(): Scene {
  const machines = Array.from({ length: 50 }, (_, index) =>
    machine(
      index === 0 ? "office" : `${index < 24 ? "desk" : index < 38 ? "shop" : index < 47 ? "farm" : "vps"}-${index}`,
      index,
      index >= 47 ? { rights: "host,relay,rented", cloud: "hetzner" } : {},
    ),
  );
  const kinds = ["web", "db", "build", "mail", "cache"];
  return scene(
    machines,
    spread(
      machines,
      Array.from({ length: 1000 }, (_, index) => (index === 0 ? "web" : `${kinds[index % 5] ?? ""}-${index}`)),
    ),
  );
}

function empty(): Scene {
  return scene(
    [machine("office", 0)],
    [],
    [
      problem("no-vms", "info", {
        title: "Nothing is running yet",
        text: "the pool has no VMs yet",
        fix: "choose an operating system and a size, and PPN will pick a machine for the VM: ppn run",
        next: step("run", "ppn run"),
      }),
      problem("one-machine", "info", {
        title: "Add a second machine",
        text: "the pool has one machine",
        fix: "add any old laptop or PC to hold a replica of each VM: sudo ppn enroll USER@HOST",
        next: step("enroll", "sudo ppn enroll USER@HOST"),
      }),
    ],
  );
}

function brokenProblems(): Problem[] {
  const drain = step("drain", "ppn drain cellar", { node: "cellar" });
  return [
    problem("takeover", "error", {
      subject: about("attic"),
      values: { vms: ["accounts", "shop"], age: "7 minutes", count: 2 },
      title: "Recover accounts and shop from attic",
      text: "machine attic is offline, and 2 of its VMs can start from replicas that are at most 7 min old",
      fix: "if that machine is dead: ppn takeover attic",
      next: step("takeover", "ppn takeover attic", { node: "attic" }),
    }),
    problem("disk-failing", "error", {
      subject: about("cellar"),
      values: { cause: "sda: 24 sectors cannot be read" },
      title: "A disk in cellar is failing",
      text: "a disk in cellar is failing: sda: 24 sectors cannot be read",
      fix: "move the VMs to other machines (ppn drain cellar), then replace the disk",
      next: drain,
    }),
    problem("joins-waiting", "warning", {
      subject: about("garage"),
      title: "garage is asking to join",
      text: "machines waiting to be admitted: 1",
      fix: "compare the six words on garage with those in ppn joins. Admit it only if they match: ppn admit garage",
      next: step("admit", "ppn admit garage", { node: "garage" }),
    }),
    problem("vms-on-battery", "warning", {
      subject: about("cellar"),
      values: { percent: 41 },
      title: "Plug in cellar",
      text: "machine cellar is running VMs on battery, with 41% left",
      fix: "plug it in, or move its VMs to other machines: ppn drain cellar",
      next: drain,
    }),
  ];
}

function runningMove(): Scene["tasks"][number] {
  return {
    id: uuid(9000),
    kind: "move",
    subject: "files",
    vm_id: uuid(2),
    node: "cellar",
    node_id: nodeId("cellar"),
    asked_by: "office",
    asked_by_id: nodeId("office"),
    who: "anna",
    via: "web",
    created_unix_ms: NOW - MINUTE,
    updated_unix_ms: NOW,
    state: "running",
    finished: false,
    cancellable: true,
    step: "disk",
    text: "Copying the disk to office",
    done_bytes: 3.1 * 1e9,
    total_bytes: 8 * GIB,
    notes: [],
  };
}

function broken(): Scene {
  const pool = three();
  for (const each of pool.machines) {
    if (each.name === "attic") Object.assign(each, { state: "dead" });
    if (each.name === "cellar") Object.assign(each, { power: "battery", battery_percent: 41, labels: { note: "<b>bold</b>" } });
  }
  for (const each of pool.vms) {
    if (each.node === "attic") Object.assign(each, { state: "lost", last_state: "running", copy_unix_ms: NOW - 7 * MINUTE });
    if (each.copy_node === "attic")
      Object.assign(each, { copy_state: "behind", copy_note: "attic does not answer", copy_unix_ms: NOW - 7 * MINUTE });
  }
  const worst = {
    node: "attic",
    safe: false,
    sentence: "attic and its VMs are not responding.",
    fix: "switch attic on, or see which VMs can fail over: ppn takeover attic",
  };
  const error = { code: "no_space", message: "the backup disk is full; free space on it, or keep fewer backups" };
  return {
    ...pool,
    status: { ...pool.status, problems: brokenProblems() },
    failingDisk: "cellar",
    feed: { ...readyFeed(), error: { code: "unreachable", message: "releases.test does not answer" } },
    whatIf: { ...worst, nodes: [worst, { node: "office", safe: false }, { node: "cellar", safe: false }] },
    joins: [
      {
        id: nodeId("garage"),
        name: "garage",
        fingerprint: "41be-07c3-99f2-6a1d",
        address: "192.168.1.31",
        asked_unix_ms: NOW - MINUTE,
        words: "maple orbit candle river stone velvet",
      },
    ],
    history: [
      {
        id: "3fa2c1d0-9",
        time_unix_ms: NOW - 4 * MINUTE,
        who: "",
        via: "pool",
        node: "office",
        action: "backup",
        subject: "wiki",
        result: "failed",
        error,
      },
      ...pool.history,
    ],
    tasks: [runningMove()],
  };
}

export const makeScene = (name: SceneName): Scene => ({ empty, three, hundred, large, broken })[name]();
