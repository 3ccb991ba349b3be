// An app's address on the office network, and the steps for opening shared folders on each operating system. Pure.
import type { Port, Vm } from "../../api/schema.ts";
import type { System } from "../shared/systems.ts";
import type { Fact } from "./status.ts";

const SMB_PORT = 445;

/** The fields of a VM that are also available to a person's device. */
export type Reachable = Pick<Vm, "id" | "name" | "state" | "app_url" | "lan" | "lan_address" | "lan_state">;

/** The host name or address that each operating system uses to reach the shared folders. */
export interface Hosts {
  address: string;
  windows: string;
  apple: string;
}

const LAN_FAULTS: Partial<Record<string, string>> = {
  disconnected: "Not reachable from the office: the machine could not connect this VM to the office network.",
  "no-address": "Not reachable from the office: the router has not assigned this VM an address.",
  unreachable: "Not reachable from the office: this VM is not responding on the office network.",
};

export const sameHost = (address: string): Hosts => ({ address, windows: address, apple: address });

export function publishedShare(vm: Reachable, ports: readonly Port[]): string | undefined {
  const port = ports.find((one) => one.vm_id === vm.id && one.port === SMB_PORT && one.protocol === "tcp" && !one.problem);
  return port?.addresses.find((address) => !address.includes(":"));
}

/** Returns undefined unless the pool reports a working address. Host names are announced only on a LAN interface. */
export function officeHosts(vm: Reachable, published: string | undefined, facts: readonly Fact[] = []): Hosts | undefined {
  const address = vm.lan_address;
  if (vm.state !== "running") return undefined;
  if (vm.lan_state !== "ok" || !address) return published ? sameHost(published) : undefined;
  const named = (wanted: string) => String(facts.find(({ name }) => name === wanted)?.value ?? address);
  return { address, windows: named("windows-name"), apple: named("mdns-name") };
}

export const lanFault = (vm: Reachable): string | undefined => (vm.state === "running" ? LAN_FAULTS[vm.lan_state ?? ""] : undefined);

export function whyNoOffice(vm: Reachable): string {
  if (vm.state !== "running") return "Not available while the VM is not running.";
  return (
    lanFault(vm) ??
    (vm.lan === false ? "This VM has no address on the office network." : "The office connection has not been confirmed yet.")
  );
}

export function shareAddress(system: System, { address, windows, apple }: Hosts): string {
  if (system === "windows") return `\\\\${windows}`;
  return `smb://${system === "macos" || system === "ios" ? apple : address}`;
}

/** The address is shown after the first step. */
export const SHARE_STEPS: Record<System, string[]> = {
  windows: [
    "Open File Explorer and enter this in the address bar:",
    "Enter your username and password, and tick “Remember my credentials”.",
    "To give a folder a drive letter, right-click it and choose “Map network drive”.",
  ],
  macos: [
    "In the Finder, choose Go › Connect to Server and enter:",
    "Choose Registered User and enter your username and password.",
    "Choose the folders to open.",
  ],
  ios: [
    "In the Files app, tap Browse, then the three dots, then Connect to Server. Enter:",
    "Choose Registered User and enter your username and password.",
  ],
  android: ["In a file manager that supports network storage, add this SMB server:", "Enter your username and password."],
  linux: ["In the file manager, press Ctrl+L, and enter:", "Enter your username and password. Leave the domain unchanged."],
};
