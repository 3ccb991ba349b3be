import assert from "node:assert/strict";
import { test } from "node:test";
import { DEFAULT_IMPORT_FORM, formOf, optionsOf } from "../src/screens/new/importForm.ts";
import { lanChanges, readVlans, typedLan, vlanObstacle } from "../src/screens/shared/lan.ts";

const tagged = { lan: true, vlan: 20 };

test("a VLAN is sent only if it was edited", () => {
  const typed = typedLan(tagged);
  assert.deepEqual(lanChanges(tagged, typed), {});
  assert.deepEqual(lanChanges(tagged, { ...typed, vlan: "" }), { vlan: 0 });
  assert.deepEqual(lanChanges(tagged, { ...typed, lan: false, vlan: "30" }), { lan: false });
  assert.deepEqual(lanChanges({ lan: false }, typed), tagged);
});

test("the guest's own tags are allowed and dropped again", () => {
  const router = { lan: true, vlan: 0, vlan_tags: "pass" } as const;
  assert.deepEqual(lanChanges({ lan: false }, typedLan(router)), router);
  assert.deepEqual(lanChanges(router, typedLan(router)), {});
  assert.deepEqual(lanChanges(router, typedLan({ lan: true })), { vlan: 0 });
});

test("a restore keeps the backup's VLAN unless a number is entered", () => {
  assert.deepEqual(lanChanges({}, typedLan({ lan: true })), { lan: true });
  assert.deepEqual(lanChanges({}, { lan: true, mac: "", vlan: "0" }), { lan: true, vlan: 0 });
});

test("another attempt at an import has the same network settings", () => {
  for (const network of [{ noInternet: true }, { lan: typedLan(tagged) }, { lan: typedLan({ lan: true, vlan_tags: "pass" }) }]) {
    const form = { ...DEFAULT_IMPORT_FORM, ...network };
    assert.deepEqual(formOf({ name: "", query: optionsOf(form, true) }), form);
  }
});

test("a machine needs the feature, a cable and the VLAN", () => {
  const machine = { name: "ant", link: "cable" as const, vlans: [20] };
  assert.equal(vlanObstacle(machine, 20), undefined);
  assert.match(vlanObstacle(machine, 30) ?? "", /does not carry VLAN 30/);
  assert.match(vlanObstacle({ ...machine, link: "wifi" }, 20) ?? "", /Ethernet cable/);
  assert.match(vlanObstacle({ ...machine, vlans: undefined }, 20) ?? "", /newer version/);
});

test("a list of VLANs has only IDs", () => {
  assert.deepEqual(readVlans(" 1,4094  20, "), [1, 4094, 20]);
  assert.deepEqual(readVlans(""), []);
  for (const text of ["0", "4095", "20-30", "1e2", "2.5", "20, x"]) assert.equal(readVlans(text), undefined, text);
});
