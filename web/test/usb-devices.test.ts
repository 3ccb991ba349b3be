import assert from "node:assert/strict";
import { test } from "node:test";
import type { UsbDevice, Vm } from "../src/api/schema.ts";
import { usbDetails, usbKey, usbObstacle, usbState } from "../src/screens/vm/usb.ts";

const vm: Vm = { id: "1", name: "books", node: "attic", state: "running", request_id: "1", memory_bytes: 1 };
const dongle: UsbDevice = { id: "0529:0001", name: "Sentinel HL", serial: "", port: "", node: "attic", state: "attached" };

test("only a device that the guest has is green", () => {
  assert.equal(usbState(vm, dongle).tone, "good");
  assert.equal(usbState({ ...vm, state: "lost" }, dongle).tone, "quiet");
  for (const state of ["unplugged", "elsewhere", "needs-restart", "failed"] as const)
    assert.equal(usbState(vm, { ...dongle, state }).tone, "warn");
  assert.equal(usbState(vm, { ...dongle, state: "unplugged", port: "1-2" }).hint, "Plug it into attic, at port 1-2.");
  assert.match(usbState({ ...vm, usb_note: "it is a hub" }, { ...dongle, state: "failed" }).hint ?? "", /^It is a hub/);
});

test("a device is offered unless a VM or the machine has it", () => {
  const plugged = { id: dongle.id, name: dongle.name, serial: "A7", port: "1-2" };
  assert.equal(usbObstacle(vm, plugged), undefined);
  assert.equal(usbObstacle(vm, { ...plugged, vm: "shop", vm_id: "2" }), "Attached to shop.");
  assert.match(usbObstacle(vm, { ...plugged, refusal: "it is a hub" }) ?? "", /^It is a hub/);
  assert.equal(usbDetails(plugged), "0529:0001 · port 1-2 · serial A7");
});

test("of two devices with one id, the right one is detached", () => {
  const [first, second] = [
    { ...dongle, serial: "A7" },
    { ...dongle, port: "1-2" },
  ];
  assert.equal(usbKey({ ...vm, usb_devices: [first] }, first), "0529:0001");
  assert.deepEqual(
    [first, second].map((device) => usbKey({ ...vm, usb_devices: [first, second] }, device)),
    ["A7", "1-2"],
  );
});
