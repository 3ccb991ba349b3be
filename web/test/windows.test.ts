import assert from "node:assert/strict";
import { test } from "node:test";
import type { Vm } from "../src/api/schema.ts";
import { pendingDevices, stageChoices, virtioNote } from "../src/screens/vm/windows.ts";

const office = (fields: Partial<Vm>) => ({ name: "office", windows: true, ...fields }) as Vm;
const stages = (fields: Partial<Vm>) => stageChoices(office(fields)).map(([stage]) => stage);

test("the second stage is offered only after Windows has seen a virtio disk, and reverting is always offered", () => {
  assert.deepEqual(stages({ virtio: "off", saw_virtio: true }), ["off", "prepare"]);
  assert.deepEqual(stages({ virtio: "prepare" }), ["off", "prepare"]);
  assert.deepEqual(stages({ virtio: "prepare", saw_virtio: true }), ["off", "prepare", "on"]);
  assert.deepEqual(stages({ virtio: "on" }), ["off", "prepare", "on"]);
});

test("each unfinished stage names the next step", () => {
  assert.match(virtioNote(office({ virtio: "prepare" })) ?? "", /restart the VM.*install its drivers/);
  assert.doesNotMatch(virtioNote(office({ virtio: "prepare", saw_virtio: true })) ?? "restart", /restart/);

  const switching = office({ virtio: "on", pending: { virtio: { now: "prepare", next: "on" } } });
  assert.deepEqual(pendingDevices(switching), ["virtio disks and network"]);
  assert.match(virtioNote(switching) ?? "", /return to SATA/);
  assert.equal(virtioNote(office({ virtio: "on" })), undefined);

  const returning = office({ virtio: "off", pending: { virtio: { now: "on", next: "off" } } });
  assert.match(virtioNote(returning) ?? "", /Power off immediately/);
});
