import assert from "node:assert/strict";
import { test } from "node:test";
import { RECIPES } from "../../tests/browser/stand-in/answers.ts";
import { NOW } from "../../tests/browser/stand-in/scenes.ts";
import type { Task, Vm } from "../src/api/schema.ts";
import { vmState } from "../src/lib/states.ts";
import { askedSettings, explain, DEFAULT_APP_FORM, lastWords, summary, textOf, upCommand, warnings } from "../src/screens/new/recipes.ts";
import { hasUpdates, health, isWebAddress, lastUpdate, updateNotes } from "../src/screens/shared/apps.ts";
import { named, poolOf } from "./pools.ts";

const poolWith = (change: Partial<Vm>) => poolOf("three", ({ vms }) => Object.assign(named(vms, "wiki"), change));
const wiki = (change: Partial<Vm>) => named(poolWith(change).vms, "wiki");

test("an app is shown as not responding, unless it is starting, updating or stopped", () => {
  assert.equal(vmState(wiki({ health: "failed" })).word, "Not responding");
  const spared: Partial<Vm>[] = [{ health: "starting" }, { health: "failed", task: "update" }, { health: "none", state: "stopped" }];
  assert.deepEqual(
    spared.map((change) => vmState(wiki(change)).word),
    ["App is starting", "Busy: update", "Stopped"],
  );
});

test("the last reported health of an app on a dead machine is ignored", () => {
  assert.deepEqual([health(wiki({})).word, health({ ...wiki({}), state: "lost" }).word], ["Healthy", "Unknown"]);
});

test("a reverted update is shown as rolled back", () => {
  assert.match(lastUpdate(wiki({ update_result: "reverted" }), NOW).word, /^Rolled back .* ago$/);
  assert.equal(lastUpdate(wiki({ update_result: "none", update_unix_ms: 0 }), NOW).word, "Never");
});

test("updates are offered for apps, and for Debian on a machine that supports them", () => {
  const plain = named(poolOf("three").vms, "web");
  const vms = [
    wiki({ image: "alpine" }),
    plain,
    { ...plain, image: "alpine" },
    { ...plain, from_iso: true },
    { ...plain, update: undefined },
  ];
  assert.deepEqual(vms.map(hasUpdates), [true, true, false, false, false]);
});

test("only a web address in the pool becomes a link", () => {
  const urls = ["https://wiki.ppn", "http://wiki.ppn:8080", "\\\\files.ppn", "javascript:1//.ppn", "https://wiki.ppn.example.org"];
  assert.deepEqual(urls.map(isWebAddress), [true, true, false, false, false]);
});

test("the form asks for no secret, and leaves empty settings to the recipe", () => {
  const website = named(RECIPES, "website");
  assert.deepEqual(
    askedSettings(website).map(({ name }) => name),
    ["TITLE"],
  );
  assert.deepEqual(
    upCommand(website, { ...DEFAULT_APP_FORM, name: "shop", domain: " https://Shop.example.com/", memory: "1.5", settings: { TITLE: "" } }),
    [
      "up",
      { recipe: "website", name: "shop", domain: "shop.example.com", node: "", emulation: false, memory: "1536M", disk: "", settings: {} },
    ],
  );
});

test("who can open a domain is sent only with a domain, and only if it was chosen", () => {
  const sent = (domain: string, audience: string) =>
    Object.keys(upCommand(named(RECIPES, "website"), { ...DEFAULT_APP_FORM, name: "shop", domain, audience })[1]).filter((key) =>
      ["internal", "public"].includes(key),
    );
  assert.deepEqual(
    [sent("a.test", "internal"), sent("a.test", "public"), sent("a.test", ""), sent(" ", "internal")],
    [["internal"], ["public"], [], []],
  );
});

test("a Compose file is sent as it is, or refused with the cause", () => {
  const send = (compose: string) => upCommand(named(RECIPES, "compose"), { ...DEFAULT_APP_FORM, name: "wiki", compose });
  const text = "services: # Büro\r\n";
  assert.deepEqual([textOf(Buffer.from(`\ufeff${text}`)), textOf(Buffer.from(`\ufeff${text}`, "utf16le"))], [text, text]);
  assert.deepEqual(send(text), [
    "up-compose",
    { name: "wiki", domain: "", node: "", emulation: false, memory: "", disk: "", compose: text, env: "" },
  ]);
  const withRule = upCommand(named(RECIPES, "compose"), { ...DEFAULT_APP_FORM, name: "wiki", compose: text, outbound: " 10.0.0.2:445 " });
  assert.deepEqual(withRule[1], { ...send(text)[1], outbound: "10.0.0.2:445" });
  assert.throws(() => send(" \n"), /is missing/);
  assert.doesNotThrow(() => send("#".repeat(100_000)));
  assert.throws(() => send("#".repeat(300_000)), /250 KiB/);
});

test("a failure's cause is separated from the guest's output", () => {
  const explained = (code: string, message: string) => explain({ code, message });
  assert.deepEqual(explained("io", "HTTPS is on.\n  Installing\n  No such image\nwiki is not set up"), {
    error: { code: "io", message: "wiki is not set up", next: undefined, other: undefined },
    guest: "Installing\nNo such image",
  });
  assert.equal(explained("refused", "no node can take it\n  n1: full").error.message, "no node can take it\n  n1: full");
});

test("warnings from a successful ppn up are shown", () => {
  const warned = (path: string, notes = "") => warnings({ changes: [], removed: [path] }, notes).join("|");
  assert.equal(warned("/etc/motd"), "");
  assert.match(warned("/srv/compose/.env", "A is not in .env"), /^This removes the app’s current \.env .*\|A is not in \.env$/);
  assert.match(warned("/srv/compose/compose.override.yaml"), /^This removes compose\.override\.yaml, which/);
  assert.deepEqual(["HTTPS is on.\n  Waiting\n", "  Waiting\nport 80 is taken"].map(lastWords), ["", "port 80 is taken"]);
});

test("the guest's output comes from the update whose result the VM shows", () => {
  const vm = wiki({ update_unix_ms: 30 });
  const task = (created_unix_ms: number, more: Partial<Task> = {}) =>
    ({ kind: "update", vm_id: vm.id, created_unix_ms, notes: [String(created_unix_ms)], ...more }) as Task;
  assert.deepEqual(updateNotes(vm, [task(10), task(20), task(25, { kind: "restart" }), task(26, { vm_id: "other" }), task(40)]), ["20"]);
});

test("a dry run lists the files and the web port", () => {
  assert.equal(
    summary({ changes: [], files: [{ path: "compose.yaml" }, { path: ".env" }], web_port: 8080 }),
    "Files to copy to the VM: compose.yaml, .env. HTTPS is forwarded to port 8080.",
  );
  assert.equal(summary({ changes: [] }), "");
});
