// The stand-in's responses. test/stand-in.test.ts validates all of them against docs/reference/openapi.yaml.
import type { Machine } from "../../../web/src/api/schema.ts";
import { GIB, MIB } from "../../../web/src/lib/format.ts";
import type { Recipe } from "../../../web/src/screens/new/recipes.ts";
import { appStatus } from "./app-status.ts";
import { MINUTE, NOW, type Scene, step, uuid } from "./scenes.ts";

/** A pseudo-random number from 0 to 1, which depends only on the arguments. */
const noise = (a: number, b = 0) => Math.abs(Math.sin(a * 12.9898 + b * 78.233) * 43758.5453) % 1;
const up = (machine: Machine) => machine.state === "alive";

function figures({ machines, vms, failingDisk }: Scene): object {
  return {
    time_unix_ms: NOW,
    seen_from: "office",
    nodes: machines.map((machine, index) => ({
      id: machine.id,
      name: machine.name,
      status: up(machine) ? "ok" : "silent",
      cpus: machine.cpus,
      power: machine.power,
      memory_total_bytes: machine.memory_total_bytes,
      disk_total_bytes: machine.disk_total_bytes,
      battery_percent: machine.battery_percent,
      cpu_percent: 5 + 35 * noise(index + 1),
      memory_used_bytes: Math.round(machine.memory_total_bytes * (0.3 + 0.35 * noise(index, 2))),
      lid_closed: machine.lid_closed === true,
      throttled: false,
      disk_nearly_full: false,
      temperature_celsius: 42 + 20 * noise(index, 3),
      updates: { pending: index === 1 ? 12 : 0, security: index === 1 ? 3 : 0, lists_unix_ms: NOW - 400 * MINUTE },
      ...(machine.name === failingDisk ? { disk_health: "failing", disk_note: "sda: 24 sectors cannot be read" } : { disk_health: "good" }),
    })),
    vms: vms.map(({ id, name, node, state }, index) => ({
      id,
      name,
      node,
      state,
      status: "ok",
      cpus: 1,
      memory_total_bytes: GIB,
      disk_total_bytes: 20 * GIB,
      cpu_percent: 30 * noise(index, 5) ** 2,
      ...(state === "running" && {
        cpu_wait_percent: 3 * noise(index, 6),
        disk_wait_ms: 1 + 8 * noise(index, 7),
        disk_operations_per_s: 12,
        ...{ waits_for_cpu: false, at_cpu_limit: false, waits_for_disk: false, at_io_limit: false, shrunk: false },
      }),
    })),
  };
}

function day(name: string, minutes: number, sensors: boolean): object {
  const steps = Array.from({ length: minutes }, (_, index) => 1440 - minutes + index);
  const load = (step: number) => 0.12 + 0.5 * Math.sin(step / 330) ** 4 + 0.07 * noise(step >> 3) + 0.03 * noise(step);
  const column = (value: (step: number) => number) => steps.map((step) => (step > 400 && step < 430 ? null : Math.round(value(step))));
  return {
    name,
    step_s: 60,
    cpus: 4,
    memory_total_bytes: 8 * GIB,
    disk_total_bytes: 232 * GIB,
    time: steps.map((step) => 60 * (Math.floor(NOW / MINUTE) - 1439 + step)),
    columns: {
      cpu_percent: column((step) => 80 * load(step)),
      memory_used_bytes: column((step) => (3 + load(step) + step / 1440) * GIB),
      disk_used_bytes: column(() => 90 * GIB),
      disk_write_bytes_per_s: column((step) => 2 * MIB * load(step) ** 2),
      disk_read_bytes_per_s: column((step) => (step > 1100 && step < 1120 ? 1.5 * MIB : 20_000)),
      network_receive_bytes_per_s: column((step) => 3e5 * load(step)),
      network_transmit_bytes_per_s: column((step) => 9e4 * load(step + 40)),
      ...(!sensors && {
        cpu_wait_percent: column((step) => 20 * load(step) ** 3),
        disk_wait_ms: column((step) => (step > 1100 && step < 1120 ? 45 : 2 + 8 * load(step))),
      }),
      ...(sensors && {
        temperature_celsius: column((step) => 40 + 35 * load(step)),
        battery_percent: column((step) => Math.min(99, 60 + Math.abs(step - 800) / 2)),
      }),
    },
  };
}

function paths({ machines }: Scene): object {
  const site = (name: string) => (name.startsWith("vps") ? name : (/^(shop|farm)-/.exec(name)?.[1] ?? "home"));
  const between = (a: string, b: string) => {
    if (site(a) === site(b)) return { path: "lan", round_trip_us: 300 * (a.length + b.length - 9) + 100 };
    return [site(a), site(b)].sort().join() === "farm,shop"
      ? { path: "relayed", relay: "vps-47", round_trip_us: 41_000 }
      : { path: "punched", round_trip_us: 18_000 };
  };
  return {
    nodes: machines.map((from) =>
      up(from)
        ? {
            node: from.name,
            paths: machines
              .filter((to) => to !== from)
              .map((to) => ({ to: to.name, ...(up(to) ? between(from.name, to.name) : { path: "none" }) })),
          }
        : { node: from.name, silent: true, paths: [] },
    ),
  };
}

const named = (scene: Scene, who: string) => scene.machines.find(({ id, name }) => id === who || name === who);
const vmsOn = (scene: Scene, who: string) => scene.vms.filter((vm) => vm.node === named(scene, who)?.name);

const ONLY_THERE = [
  { kind: "trash", name: "old-shop", text: "old-shop, in its trash", fix: "" },
  { kind: "image", name: "office-2019", text: "the ISO file office-2019", fix: "" },
  { kind: "replica", name: "wiki", text: "the replica of wiki, with any recovery points of it", fix: "" },
];

function whatIf(scene: Scene, who: string): object {
  const node = named(scene, who)?.name ?? who;
  const vms = vmsOn(scene, who).map(({ id, name, copy_node: target = "", copy_state: state }) => {
    const starts = (after: string) => `${name} would start on ${target} after ${after}, with data 20 s old`;
    if (state === "current") {
      return {
        id,
        name,
        fate: "takeover",
        node: target,
        blocks: false,
        text: starts(`ppn takeover ${node}`),
        plain_text: starts("a manual failover"),
        fix: "",
      };
    }
    const next = { ...step("switch-on", `switch on ${target}`, { node: target }), without_shell: `switch on ${target}` };
    const text = `${name} would have only its backup, with data 6 h old`;
    return { id, name, fate: "backup", node: "", blocks: true, text, fix: `${next.command}, which has its replica`, next };
  });
  return { node, safe: !vms.some(({ blocks }) => blocks), vms, effects: [], only_there: ONLY_THERE };
}

const DESTINATION = { key: "7c1e44d09a", location: "office:/mnt/usb", kind: "folder", repository: "5b2f" };

function schedule({ vms }: Scene): object {
  const plan = {
    place: DESTINATION.location,
    every: "day",
    at: "03:00",
    keep: "7d,4w,12m",
    prove_every: "week",
    since_unix_ms: NOW - 9e9,
    next_unix_ms: NOW + 1110 * MINUTE,
    runner: "office",
    retention_note: "",
  };
  return {
    schedule: vms.length > 0 ? plan : null,
    vms: vms.map(({ id, name, backup_unix_ms, proof_unix_ms }) => ({
      id,
      name,
      no_backup: false,
      backup_unix_ms,
      backup_note: "",
      proof_unix_ms,
      proof_boot_s: 14,
      proof_sign: "login",
      proof_note: "",
    })),
  };
}

/** Keyed by method and route, as in openapi.yaml. `who` is the path's only parameter. */
export const ANSWERS: Record<string, (scene: Scene, who: string, query: URLSearchParams) => object> = {
  "GET /v1/status": (scene) => scene.status,
  "GET /v1/nodes": (scene) => ({ nodes: scene.machines }),
  "GET /v1/vms": (scene) => ({ vms: scene.vms }),
  "GET /v1/joins": (scene) => ({ joins: scene.joins }),
  "GET /v1/tasks": (scene) => ({ tasks: scene.tasks, silent: [] }),
  "GET /v1/history": (scene) => ({
    history: scene.history,
    silent: scene.machines.filter((machine) => !up(machine)).map(({ name }) => name),
  }),
  "GET /v1/what-if": (scene) => scene.whatIf,
  "GET /v1/what-if/{who}": whatIf,
  "GET /v1/figures": figures,
  "GET /v1/nodes/{who}/figures": (_scene, who, query) => day(who, Number(query.get("minutes") ?? 1440), true),
  "GET /v1/vms/{vm}/figures": (_scene, who, query) => day(who, Number(query.get("minutes") ?? 1440), false),
  "GET /v1/nodes/{who}/notes": () => ({
    notes: "Büro 2. OG, behind the printer.\nIts fan rattles; the key to the room is at the reception.",
  }),
  "GET /v1/vms/{vm}/reach": ({ vms }, who) => ({
    reach: {
      internet: "all",
      lan: "none",
      rules: [],
      vms: vms.filter(({ id }) => id !== who).map(({ id, name }) => ({ id, name })),
      separated: [],
      isolated: false,
      complete: true,
      crowded: false,
      rented: false,
      devices: true,
      people: ["Jürgen"],
    },
  }),
  "GET /v1/vms/{vm}/notes": () => ({ notes: "" }),
  "GET /v1/vms/{vm}/keyboard": () => ({ layout: "us", layouts: [{ name: "us", title: "English (US)" }], keys: { a: [[30]] } }),
  "GET /v1/vms/{vm}/logins": (_scene, _who, query) => ({
    logins: [
      { person: "", name: "", user: "owner", password: "k7m2-stand-in" },
      { person: "5f".repeat(8), name: "Jürgen", user: "jurgen", password: "p4x9-stand-in" },
    ].filter(({ person }) => person === (query.get("person") ?? person)),
  }),
  "GET /v1/vms/{vm}/app": ({ vms }, who, query) => ({
    ...appStatus(vms.find(({ id }) => id === who)?.app ?? "files", query.has("person")),
    data: "",
  }),
  "GET /v1/me": ({ vms }) => ({
    id: "5f".repeat(8),
    name: "Jürgen",
    locked: false,
    https: false,
    pcs: [],
    vms: vms
      .filter(({ app }) => app)
      .map(({ id, name, state, ipv4, app, app_url, health, lan_address, lan_state }) => ({
        id,
        name,
        state,
        task: "",
        ipv4,
        windows: false,
        from_iso: false,
        reachable: true,
        operate: false,
        app,
        app_url,
        health,
        lan_address,
        lan_state,
      })),
  }),
  "GET /v1/paths": paths,
  "GET /v1/nodes/{who}/path": (_scene, who) => ({ node: who, path: "lan" }),
  "GET /v1/encryption": ({ vms, machines }) => ({
    on: false,
    default: false,
    helpers: [],
    paper_seconds: 0,
    encrypted_vms: 0,
    plain_vms: vms.length,
    waiting: [],
    nodes: machines.map(({ id, name, self = false }) => ({
      id,
      name,
      fingerprint: "",
      self,
      alive: true,
      known: true,
      helper: false,
      opens: "paper",
      helped_by: [],
    })),
  }),
  "GET /v1/trash": () => ({ vms: [] }),
  "GET /v1/log": (scene) => ({
    entries: scene.machines.map(({ id, name }, index) => ({
      id,
      kind: "admit",
      author_name: "office",
      time_unix_ms: NOW - (90 - index) * 1440 * MINUTE,
      effective: true,
      text: `admits ${name}`,
    })),
  }),
  "GET /v1/images": (scene) => ({
    images:
      scene.vms.length > 0
        ? [
            {
              name: "debian-13",
              sha256: "ab".repeat(32),
              format: "qcow2",
              size_bytes: 410 * MIB,
              virtual_bytes: 3 * GIB,
              here: true,
              nodes: ["office"],
              used_by: scene.vms.length,
            },
          ]
        : [],
  }),
  "GET /v1/ports": (scene) => ({
    ports: scene.vms.slice(0, 1).map(({ id, name }) => ({
      vm: name,
      vm_id: id,
      domain: "",
      port: 8080,
      vm_port: 80,
      protocol: "tcp",
      node: "office",
      lan_only: true,
      addresses: ["192.168.1.10"],
      problem: "",
    })),
  }),
  "GET /v1/vms/{vm}/recovery-points": () => ({ vm_id: uuid(1), recovery_points: [], unreachable: [] }),
  "GET /v1/vms/{vm}/damage": () => ({ ranges: [], incomplete: false }),
  "GET /v1/vms/{vm}/snapshots": () => ({
    limit: 16,
    snapshots: [{ name: "before-upgrade", id: uuid(7000), created_unix_ms: NOW - 12 * MINUTE, guest: "frozen" }],
  }),
  "GET /v1/backup-places": (scene) => ({ node: "office", places: scene.vms.length > 0 ? [DESTINATION] : [] }),
  "GET /v1/usb-disks": () => ({
    silent: [],
    disks: [
      {
        id: "5c0e7a41d2b9f368",
        node: "office",
        vendor: "WD",
        model: "Elements 25A2",
        size_bytes: 931 * GIB,
        in_use: false,
        read_only: false,
        volumes: [{ size_bytes: 931 * GIB, type: "ntfs", label: "Fotos", path: "" }],
      },
    ],
  }),
  "GET /v1/backup-schedule": schedule,
  "GET /v1/backups": ({ vms }) => ({
    place: DESTINATION.location,
    backups: vms.map(({ id, name, backup_unix_ms }, index) => ({
      id: uuid(8000 + index),
      vm: id,
      name,
      sequence: 1,
      time_unix_ms: backup_unix_ms,
      data_bytes: 3 * GIB,
      this_pool: true,
    })),
  }),
  "GET /v1/alerts": ({ vms, machines }) => ({
    trusted_count: machines.length,
    untrusted: [],
    alerts:
      vms.length > 0
        ? [{ name: "mail", private: true, type: "mail", where: "anna@example.org by smtp.example.org", silent_after_s: 600, open: [] }]
        : [],
  }),
  "GET /v1/vpn": ({ vms }) =>
    vms.length > 0
      ? {
          on: true,
          node: "office",
          address: "192.168.1.212",
          endpoint: "office.example.org:51819",
          router: "forward UDP port 51819 to 192.168.1.212, port 51819",
          reached: true,
          machines: ["office", "attic"],
        }
      : { on: false, node: "" },
  "GET /v1/https": () => ({ on: false, http: true, vm_command: "curl -sS http://10.87.0.1/certificate | sudo sh" }),
  "GET /v1/upgrade": ({ machines, feed }) => ({
    feed,
    nodes: machines.flatMap(({ name, os }) => (os ? [{ name, ...os, state: "none", text: "" }] : [])),
  }),
  "GET /v1/selftest": () => ({}),
  "GET /v1/time-zone": ({ vms }) => ({ zone: vms.length > 0 ? "Europe/Berlin" : "" }),
  "GET /v1/devices": ({ vms }) => ({
    page: "http://pool.ppn",
    devices:
      vms.length > 0
        ? [
            {
              name: "annas-phone",
              id: "ab".repeat(32),
              node: "office",
              ipv4: "10.87.255.2",
              ipv6: "fd5e:71c2:9a40::ff02",
              live: true,
              may: "operate",
            },
          ]
        : [],
  }),
  "GET /v1/pcs": () => ({ pcs: [] }),
  "GET /v1/people": ({ vms }) => ({
    teams: [],
    people:
      vms.length > 0
        ? [
            {
              id: "5f".repeat(8),
              name: "Jürgen",
              vms: vms.filter(({ app }) => app).map(({ id, name }, index) => ({ id, name, operate: index > 0 })),
              access: vms
                .filter(({ app }) => app)
                .map(({ id, name }, index) => ({ id, name, operate: index > 0, direct: true, teams: [] })),
              teams: [],
              pcs: [],
              devices: [],
            },
          ]
        : [],
  }),
  "POST /v1/placement": ({ machines }) => ({
    nodes: machines.map((machine, index) => ({
      id: machine.id,
      node: machine.name,
      fits: up(machine),
      rank: index + 1,
      reason: up(machine) ? `${machine.memory_free_bytes / GIB} GiB free` : "it is down",
    })),
  }),
  "POST /v1/nodes/{who}/takeover": (scene, who) => ({
    node: who,
    node_id: named(scene, who)?.id ?? "",
    dry_run: true,
    silent: [],
    vms: vmsOn(scene, who).map(({ id, name, copy_node: node, copy_unix_ms: time = 0 }) => ({
      id,
      name,
      problem: "",
      fix: "",
      node,
      start: true,
      data_age_ms: NOW - time,
    })),
  }),
};

const recipe = (name: string, title: string, description: string, more: Partial<Recipe> = {}): Recipe => ({
  name,
  title,
  description,
  memory_bytes: GIB,
  disk_bytes: 0,
  web: false,
  compose: false,
  settings: [],
  ...more,
});

export const RECIPES = [
  recipe("compose", "Docker Compose", "Run any application that comes with a Docker Compose file.", { compose: true }),
  recipe("files", "Shared folders", "Folders for Windows, macOS and Linux, with permissions, previous versions and a recycle bin."),
  recipe("website", "Website", "A WordPress site for your office network or your own domain.", {
    web: true,
    settings: [
      { name: "TITLE", ask: "The title of the site", default: "Our website", secret: false },
      { name: "PASSWORD", ask: "", secret: true },
    ],
  }),
];

/** The results of ppn-web's commands. */
export const COMMANDS: Partial<Record<string, object>> = {
  catalog: {
    catalog: [
      ["debian-13", "Debian 13"],
      ["debian-12", "Debian 12"],
      ["ubuntu-24.04", "Ubuntu 24.04 LTS"],
    ].map(([name, description]) => ({ name, description, aliases: [] })),
  },
  doctor: { findings: [] },
  recipes: { recipes: RECIPES },
};

export const stamped = (event: object): object => ({
  time_unix_ms: Date.now(),
  time_monotonic_ns: Math.round(performance.now() * 1e6),
  ...event,
});

/** The initial events of /v1/events?all=1. */
export function firstEvents(scene: Scene): object[] {
  return [
    ...scene.machines.map((detail) => ({ type: `node-${detail.state}`, node: detail.name, node_id: detail.id, detail })),
    ...scene.joins.map((join) => ({ type: "join-requested", join })),
    ...scene.vms.map((vm) => ({ type: "vm-updated", vm })),
    ...scene.tasks.map((task) => ({ type: "task-updated", task })),
    { type: "status", status: scene.status },
    { type: "what-if", what_if: { schema: 1, ...scene.whatIf } },
    { type: "synced" },
  ].map(stamped);
}
