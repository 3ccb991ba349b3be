import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { test } from "node:test";
import { mistakeIn, NO_SETTINGS, type Settings, stickFile } from "../src/screens/machines/stick.ts";
import { seeded } from "./random.ts";

const PPN = `${process.env["PPN_BIN"] ?? "../build/release/bin"}/ppn`;
const INVITE =
  "ppn1-aevsrdlarwgmjwgfrb3rc3sghfgpraus6kvesmgptnysxhd6jxkkaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaeaaaaaaaaaaaaaaaaaaaaaaaaa4u3gubbmvc";
const LETTERS = ["a", "Z", "7", " ", " #", ";", '"', "'", "\\", "=", "$", "ü", "€", "“", "\u00a0", "🔑"];

function settingsOf(seed: number): Settings {
  const below = seeded(seed);
  const oneOf = (...texts: string[]) => texts[below(texts.length)] ?? "";
  const text = (least: number, more: number) => Array.from({ length: least + below(more) }, () => oneOf(...LETTERS)).join("");
  const [address = "", gateway = ""] = oneOf("", "10.0.0.2/8 10.0.0.1", "2001:db8::2/64 fe80::1").split(" ");
  const [erase = "", second = ""] = oneOf("", "S1", "S1 WD-2").split(" ");
  return {
    erase,
    "erase-for-vms": second,
    name: oneOf("", "attic-2"),
    wifi: text(1, 8),
    "wifi-password": oneOf("", text(8, 8), "0a".repeat(32)),
    address,
    gateway,
    advertise: oneOf("", "203.0.113.7", "a.example.org", "2001:db8::7"),
  };
}

test("ppn stick reads back what the web UI writes", { skip: !existsSync(PPN) && "ppn is not built" }, () => {
  for (let seed = 0; seed < 40; seed++) {
    const settings = settingsOf(seed);
    assert.equal(mistakeIn(settings), undefined, JSON.stringify(settings));
    const { stdout, stderr } = spawnSync(PPN, ["stick", "--check", "-"], { input: stickFile(settings, INVITE), encoding: "utf8" });
    const meant = Object.entries({ ...settings, invite: INVITE })
      .filter(([, value]) => value !== "")
      .map((pair) => pair.join("="));
    assert.deepEqual(stdout.split("\n").slice(0, -1).sort(), meant.sort(), stderr);
  }
});

test("the web UI and ppn stick agree on which addresses and routers are valid", { skip: !existsSync(PPN) && "ppn is not built" }, () => {
  const families = [
    {
      ips: ["10.0.0.1", "10.0.0.0", "10.0.0.255", "10.0.3.7", "169.254.0.1", "255.255.255.0"],
      lengths: ["", "/16", "/22", "/23", "/31", "/32"],
    },
    { ips: ["2001:db8::", "2001:db8::2", "2001:db8:0:1:0:0:0:1", "fe80::1", "::1"], lengths: ["/63", "/64", "/128"] },
  ];
  const below = seeded(1);
  const oneOf = (texts: string[]) => texts[below(texts.length)] ?? "";
  for (const { ips, lengths } of families) {
    for (let round = 0; round < 30; round++) {
      const settings = { ...NO_SETTINGS, address: oneOf(ips) + oneOf(lengths), gateway: oneOf(ips) };
      const { status } = spawnSync(PPN, ["stick", "--check", "-"], { input: stickFile(settings, INVITE) });
      assert.equal(mistakeIn(settings) === undefined, status === 0, JSON.stringify(settings));
    }
  }
});

test("the web UI finds what the machine would refuse", () => {
  const gateway = "10.0.0.1";
  const wrong: Partial<Settings>[] = [
    { name: "My PC" },
    { wifi: "ü".repeat(17) },
    { wifi: "a\nerase = 1" },
    { "wifi-password": "12345678" },
    { wifi: "a", "wifi-password": "1234567" },
    { wifi: "a", "wifi-password": "z".repeat(64) },
    { gateway },
    { address: "10.0.0.2" },
    { address: gateway, gateway },
    { address: "10.0.0.02", gateway },
    { address: "10.0.0.2/33", gateway },
    { address: "2001:db8::2", gateway: "fe80::1" },
    { address: "2001:db8::2/64", gateway },
    { advertise: "http://a" },
    { advertise: "10.0.0.256" },
  ];
  assert.deepEqual(
    wrong.filter((settings) => mistakeIn({ ...NO_SETTINGS, ...settings }) === undefined),
    [],
  );
  assert.equal(mistakeIn({ ...NO_SETTINGS, address: "10.0.0.2", gateway }), undefined);
});
