import assert from "node:assert/strict";
import { test } from "node:test";
import { step } from "../../tests/browser/stand-in/scenes.ts";
import type { Step } from "../src/api/schema.ts";
import { messageOf } from "../src/lib/message.ts";
import { controlFor } from "../src/lib/steps.ts";
import { poolOf } from "./pools.ts";
import { seeded } from "./random.ts";

const owner = { pool: poolOf("three"), may: { operate: true, own: true } };
const prepared = (message: string, ...steps: Step[]) => messageOf(message, steps, (one) => controlFor(one, owner));

function shown(message: string, ...steps: Step[]): string {
  const { text, controls } = prepared(message, ...steps);
  return [text, ...controls.map((control) => `[${control.text}]`)].join(" ").trim();
}

const stop = step("stop", "ppn stop web", { vm: "web" });
const list = step("list-vms", "ppn ps");

test("a button follows the message, and words that only point to its command are left out", () => {
  assert.equal(shown("no VM db; see ppn ps", list), "no VM db. [See VMs]");
  assert.equal(shown("It is gone. See `ppn ps`. Nothing was changed.", list), "It is gone. Nothing was changed. [See VMs]");
  assert.equal(shown("shut it down (ppn stop web), and wait", stop), "shut it down, and wait. [Stop web]");
  assert.equal(shown("shut it down with ppn stop web", stop), "shut it down. [Stop web]");
  assert.equal(shown("it is running. First: ppn stop web", stop), "it is running. [Stop web]");
  assert.equal(shown("it is busy; see ppn ps, or use ppn stop web", list, stop), "it is busy. [See VMs] [Stop web]");
  assert.equal(shown("ppn stop web", stop), "[Stop web]");
  assert.equal(shown("nonsense", stop), "nonsense. [Stop web]");
});

test("the condition of a step is never lost, and no button takes the place of a command", () => {
  assert.equal(shown("it hangs. Only if nobody uses it: ppn stop web", stop), "it hangs. Only if nobody uses it: [Stop web]");
  assert.equal(shown("if nobody uses it, use ppn stop web", stop), "if nobody uses it, use `ppn stop web`. [Stop web]");
  assert.equal(shown("it waits until you run: ppn stop web", stop), "it waits until you run: `ppn stop web`. [Stop web]");
  assert.equal(shown("if it is idle: ppn stop web. Or wait", stop), "if it is idle: `ppn stop web`. Or wait. [Stop web]");
  assert.equal(shown("see ppn stop web --force", stop), "see ppn stop web --force. [Stop web]");
});

test("a step without a button stays in the message, or follows it", () => {
  const rejoin = step("rejoin", "sudo ppn-node --rejoin");
  const switchOn = { ...step("switch-on", "switch on attic"), without_shell: "switch on attic" };

  assert.equal(shown("it was revoked; run: sudo ppn-node --rejoin", rejoin), "it was revoked; run: `sudo ppn-node --rejoin`");
  assert.equal(shown("it was revoked", rejoin), "it was revoked. [sudo ppn-node --rejoin]");
  assert.equal(shown("switch on attic, which has its replica", switchOn), "switch on attic, which has its replica");
  assert.equal(
    shown(
      "no KVM; see `ppn doctor` there, or use --allow-emulation",
      step("doctor", "ppn doctor"),
      step("allow-emulation", "--allow-emulation"),
    ),
    "no KVM. [See machines] [To run it anyway, select “Allow emulation”.]",
  );
});

test("no step is lost, and no word except those that point to a command", () => {
  const random = seeded(64);
  const words = ["ppn stop web", "ppn ps", " see ", "; ", ". ", ": ", " with ", " (", ")", "`", " kept ", "\ue000"];
  const kept = (text: string) => text.split("kept").length;

  for (let round = 0; round < 2000; round++) {
    const message = Array.from({ length: random(12) }, () => words[random(words.length)]).join("");
    const { text, controls } = prepared(message, stop, list);

    assert.deepEqual([kept(text), controls.length], [kept(message), 2], message);
    assert.doesNotMatch(text, /Stop web|See VMs|\ue000/, message);
  }
});
