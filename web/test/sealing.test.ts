import assert from "node:assert/strict";
import { test } from "node:test";
import type { Device, Machine, Sealing, Vm } from "../src/api/schema.ts";
import { demand, DEFAULT_VM_FORM } from "../src/screens/new/form.ts";
import { canAccept, deviceRows, isLastOwner, noAuthority, phraseMachines, releaseRows, sealState } from "../src/screens/shared/sealing.ts";

const seal = (state: NonNullable<Machine["sealing"]>["state"], pinned = true) => ({
  state,
  pinned,
  cause: state === "sealed" ? "" : "it differs",
  fix: "look",
});
const sealing = (more: Partial<Sealing>): Sealing => ({
  schema: 1,
  on: true,
  self_sealed: true,
  authority: false,
  machines: [],
  releases: [],
  devices: [],
  ...more,
});

test("only a machine that was sealed is flagged, and only firmware changes can be accepted", () => {
  const seals = [
    seal("sealed"),
    seal("off"),
    seal("no-tpm", false),
    seal("no-tpm"),
    seal("old-quote"),
    seal("other-tpm"),
    seal("other-firmware"),
  ];
  assert.deepEqual(
    seals.map((one) => sealState(one).tone),
    ["good", "quiet", "quiet", "bad", "warn", "bad", "bad"],
  );
  assert.deepEqual(seals.filter(canAccept), [seal("other-firmware")]);
  assert.deepEqual(
    [seal("sealed"), seal("other-tpm")].map((one) => sealState(one).text),
    ["", "It differs. Next: look."],
  );
});

test("a device without authority learns where to go", () => {
  const machines = [
    { id: "1", name: "attic", ...seal("sealed") },
    { id: "2", name: "cellar", ...seal("off") },
  ];
  assert.match(
    noAuthority(sealing({ self_sealed: false, machines }), "office", true) ?? "",
    /office, which is not sealed.* through attic\.$/,
  );
  assert.match(noAuthority(sealing({ machines }), "attic", true) ?? "", /do not trust this device/);
  assert.deepEqual(
    [sealing({ authority: true }), undefined].map((state) => noAuthority(state, "attic", true)),
    [undefined, undefined],
  );
});

test("the release of an upgrade is offered unless it is approved", () => {
  const state = sealing({ releases: [{ sha256: "aabbcc", nodes: ["attic"] }] });
  const rows = (release: string) =>
    releaseRows(state, { schema: 1, approved: { release }, nodes: [] }).map(({ sha256, approved }) => [sha256, approved]);
  assert.deepEqual(rows("aabb"), [["aabbcc", true]]);
  assert.deepEqual(rows("ddee"), [
    ["aabbcc", true],
    ["ddee", false],
  ]);
});

test("a device is trusted by its id, and only owner devices outside the VPN are offered", () => {
  const phone = { id: "1", name: "phone", may: "owner", live: true } as Device;
  const all: Device[] = [
    phone,
    { ...phone, id: "2" },
    { ...phone, id: "3", vpn: true },
    { ...phone, id: "4", may: "operate" },
    { ...phone, id: "5", live: false },
  ];
  assert.deepEqual(
    deviceRows(sealing({ devices: [phone] }), all).map(({ id, trusted }) => [id, trusted]),
    [
      ["1", true],
      ["2", false],
    ],
  );
});

test("only a trusted device can replace a trusted one", () => {
  const phone = { id: "1", name: "phone", may: "owner", live: true } as Device;
  const pc = { ...phone, id: "2", name: "pc" };
  const states = [undefined, sealing({ devices: [phone] }), sealing({ devices: [phone, pc] }), sealing({ devices: [pc] })];
  assert.deepEqual(
    states.map((state) => isLastOwner(phone, [phone, pc], state)),
    [false, true, false, false],
  );
  assert.ok(isLastOwner(phone, [phone, { ...pc, blocked: true }], undefined));
});

test("a new recovery phrase is created on a machine that is not rented, which must be sealed if any is", () => {
  const machine = (name: string, more: Partial<Machine>) => ({ name, state: "alive", ...more }) as Machine;
  const plain = [machine("own", {}), machine("rented", { rights: "host,rented" }), machine("dead", { state: "dead" })];
  const names = (machines: Machine[]) => phraseMachines(machines).map(({ name }) => name);
  assert.deepEqual(names(plain), ["own"]);
  assert.deepEqual(names([...plain, machine("changed", { sealing: seal("other-firmware") })]), []);
  assert.deepEqual(names([...plain, machine("sealed", { sealing: seal("sealed") })]), ["sealed"]);
});

test("a sealed VM is encrypted, whatever was chosen before", () => {
  const { sealed, encrypted } = demand({ ...DEFAULT_VM_FORM, encrypted: false, sealed: true }, false) as Vm;
  assert.deepEqual([sealed, encrypted], [true, true]);
});
