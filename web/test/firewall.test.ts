import assert from "node:assert/strict";
import { test } from "node:test";
import { DEFAULT_VM_FORM, demand } from "../src/screens/new/form.ts";
import {
  confirmedFirewall,
  firewallChanges,
  inactiveText,
  lostAccessText,
  groupText,
  reachedByText,
  reachesText,
  typedFirewall,
} from "../src/screens/shared/firewall.ts";

const confined = { id: "1", no_internet: true, outbound: ["192.168.1.50:9100"] };

test("the firewall is sent only if it was edited", () => {
  const typed = typedFirewall(confined);
  assert.deepEqual(firewallChanges(confined, typed), {});
  assert.deepEqual(firewallChanges(confined, { ...typed, rules: " 10.0.0.1,\n10.0.1.0/24\n" }), {
    no_internet: true,
    outbound: ["10.0.0.1", "10.0.1.0/24"],
  });
});

test("a new VM gets no firewall settings by default, and never loses them to a LAN interface", () => {
  const firewall = typedFirewall(confined);
  assert.ok(!("no_internet" in demand(DEFAULT_VM_FORM, false)));
  assert.ok("no_internet" in demand({ ...DEFAULT_VM_FORM, firewall }, false));
  assert.deepEqual(
    demand({ ...DEFAULT_VM_FORM, firewall, lan: { lan: true, mac: "", vlan: "20" } }, false),
    demand({ ...DEFAULT_VM_FORM, firewall }, false),
  );
});

test("the summary names what is open and what is closed", () => {
  assert.equal(
    reachesText(confined, false),
    "It can reach the VMs in its group and port 9100 of 192.168.1.50, but not the internet or the rest of the office network.",
  );
  assert.match(reachesText({ id: "1", group: "1", no_internet: true }, false), /^It cannot reach/);
  assert.equal(reachesText({ id: "1" }, true), "It can reach the internet, but not the office network.");
  assert.match(reachedByText({ id: "1", lan_mac: "02:00:00:00:00:01" }, false), /everyone on the office network/);
  assert.match(reachedByText({ id: "1", lan_mac: "02:00:00:00:00:01", lan_vlan: 20 }, false), /everyone on VLAN 20 .*your router/);
  assert.match(inactiveText({ node: "ant", outbound_state: "other-lan" }) ?? "", /ant is on another network/);
  assert.equal(inactiveText({ node: "ant", outbound_state: "active" }), undefined);
});

test("a disconnected LAN interface opens nothing", () => {
  const vm = { id: "1", group: "1", lan_mac: "02:00:00:00:00:01", lan_vlan: 20, lan_state: "disconnected" } as const;
  assert.equal(reachesText(vm, false), "It can reach the internet, but not the office network.");
  assert.doesNotMatch(reachedByText(vm, false), /VLAN/);
  assert.match(reachedByText({ ...vm, lan_state: "no-address" }, false), /everyone on VLAN 20/);
});

test("the unchanged firewall of a sealed VM can be saved if the VM does not run", () => {
  assert.deepEqual(confirmedFirewall({ sealed: true, state: "failed" }), { no_internet: false, outbound: [] });
  assert.deepEqual(confirmedFirewall({ sealed: true, state: "running" }), {});
  assert.deepEqual(confirmedFirewall({ sealed: false, state: "failed" }), {});
});

test("a restore explains the access that it has removed", () => {
  assert.match(lostAccessText("outbound-dropped", "books") ?? "", /^books has none of the original’s allowed addresses/);
  assert.equal(lostAccessText("from-a-later-release", "books"), undefined);
});

test("a VM is shown as isolated only if no other VM shares its group", () => {
  const id = "01a2f5ef-e3a6-7213-a6bb-12f54a71cfe9";
  const shop = { id, name: "shop", group: id, ipv6: "fd00::1" };
  const clone = { id: "2", name: "shop-clone", group: id, ipv6: "fd00::2" };

  assert.equal(groupText(shop, [shop]), "Isolated from other VMs");
  assert.equal(groupText(shop, [shop, clone]), "Shared with shop-clone");
  assert.equal(groupText(clone, [shop, clone]), "Shared with shop");
  assert.equal(groupText({ ...clone, group: "sales" }, [shop]), "sales");
  assert.doesNotMatch(reachedByText(shop, false, [shop]), /its group/);
  assert.match(reachedByText(shop, false, [shop, clone]), /the VMs in its group/);
});
