import assert from "node:assert/strict";
import { test } from "node:test";
import { needsTerminal, withWays } from "../src/lib/advice";
import { messages, NAME } from "./messages";

const shown = (text: string, vm?: string) => withWays(text, vm).map((part) => (typeof part === "string" ? part : `[${part.button}](${part.href})`)).join("");

test("a command becomes a button, wherever it stands", () => {
  assert.equal(shown("There is no such image. See `ppn image ls`."), "There is no such image. See [Images](#/settings/images)");
  assert.equal(shown("see ppn why attic; try again when ppn nodes shows it"), "[Open attic](#/machines/attic); try again when [Machines](#/machines) shows it");
  assert.equal(shown("Run: ppn protect web --on NODE. Or: ppn move web attic"), "Use: [Protect web](#/vms/web). Or: [Move web to attic](#/vms/web)");
  assert.equal(shown("add one: sudo ppn enroll USER@HOST"), "add one: [Add a machine](#/machines)");
  assert.equal(shown("ppn start VM"), "[Start](#/vms)");
  assert.equal(shown("ppn start VM", "web"), "[Start](#/vms/web)");
});

test("other commands, and other texts, stay as they are", () => {
  const texts = ["", "run: sudo ppn setup", "ppn move web --to attic", "ppn unlock --paper", "ppn constructor", "ppn rm here removes the copy", "see web.ppn start"];
  assert.deepEqual(texts.map((text) => shown(text)), texts);
  assert.deepEqual(["ppn revoke attic", "ppn revoke attic; then: sudo ppn setup"].map(needsTerminal), [false, true]);
});

/** Why a command stays. */
const STAYS = {
  "the paper's words never go into a browser": /^(unlock --paper|encryption on|recover|decrypt)/,
  "it needs the file of an admin key": /^(admins?|key|seal|rights \w+ \w+|revoke NAME --force|log --export|--node)\b/,
  "it is given on one machine": /^(setup|vms-off|rekey|web|device unlock|(rm|start) (here|on its|takes|removes)|image add" on|ps shows which is the restored|trash. To use it)/,
  "Home has a button of its own, which shows the words": /^unlock \S+ --words/,
  "the page has no such screen": /^(copies|export|import|ssh|run --uefi|image add URL --no-boot-check|(usb|files) --help|\w+ --json)/,
  "it is no advice": /^(x1|\w+:|is|and|or|on|again|derives|ended|cannot|must|that|records|talks|set\)|vm ssh|password|run`|takeover$)/,
};

/** The daemon, ppn-web, and the commands of ppn whose answers the page shows. */
const reachPage = (file: string) => !/^cli\/|^daemon\/rejoin_command|^host\/advice/.test(file) || /doctor|cmd_devices|device_unlock|image_pull|download|cli_sftp|cli_revoked/.test(file);

test("each command in a message of the daemon is a button, or stays for a reason", () => {
  const all = messages(reachPage).filter(({ text }) => /\bppn [a-z-]/.test(text) && !text.startsWith("upgrade that machine"));
  const faults = all.flatMap(({ file, text }) => withWays(text).flatMap((part, at, parts) => {
    if (typeof part !== "string") return /^#\/(vms|machines)\/./.test(part.href) && !part.href.endsWith(`/${NAME}`) ? [`${file}: ${part.href} has a word for a name`] : [];
    const left = [...part.matchAll(/(?<![\w./-])ppn (?=([a-z-].*))/g)].map(([, rest = ""]) => rest).filter((rest) => !Object.values(STAYS).some((stays) => stays.test(rest)));
    const torn = typeof parts[at - 1] === "object" && /^ (--|x1 ?$|[A-Z]{2})/.test(part);
    return [...left.map((rest) => `${file}: no button for ppn ${rest}`), ...(torn ? [`${file}: a button leaves${part}`] : [])];
  }));
  assert.deepEqual(faults, []);
  assert.ok(all.filter(({ text }) => !needsTerminal(text)).length > 250, "the messages were not found");
});

/** What cannot happen on PPN OS, or is done inside a guest. */
const DEBIAN_ONLY = /apt (re)?install|--swap|swap is not|ufw|firewall-cmd|iptables|usermod|modprobe (tun|wireguard)|update-grub|sudo (ss|wg|rm|sh|fstrim)\b|guest-range|--rejoin --found|ppn (web|admin)|its user needs/;

test("advice that needs a shell has other words on PPN OS", () => {
  const commands = messages((file) => file === "host/advice.c").map(({ text }) => text).filter((text) => /sudo .|ppn.+|ctl |dmesg/.test(text) && !text.endsWith("ppn "));
  const advice = messages((file) => reachPage(file) && !/^(vm\/guest\/|input\/|app\/update_scripts)/.test(file)).filter(({ text }) => !DEBIAN_ONLY.test(text));
  const left = (text: string) => commands.reduce((rest, command) => rest.replaceAll(`sudo ${command}`, "").replaceAll(command, ""), text);
  assert.deepEqual(advice.filter(({ text }) => /\b(sudo|systemctl|journalctl) \w/.test(left(text))), []);
  assert.ok(advice.filter(({ text }) => left(text) !== text).length > 40, "the messages were not found");
});
