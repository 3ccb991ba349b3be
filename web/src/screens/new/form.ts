// Converts the form for a new VM into a request. Pure.
import { ApiError } from "../../api/client.ts";
import { GIB } from "../../lib/format.ts";
import { readTags } from "../../lib/tags.ts";
import { firewallChanges, isRestricted, typedFirewall, type TypedFirewall } from "../shared/firewall.ts";
import { lanChanges, type TypedLan, typedLan, unlessRestricted } from "../shared/lan.ts";
import { dataDiskChanges, readSize, type Size, type TypedSize } from "../shared/sizes.ts";
import { tuningChanges, typedTuning, type TypedTuning } from "../shared/tuning.ts";

export interface VmForm {
  system: string;
  windows: boolean;
  drivers: string;
  size: "small" | "medium" | "large" | "own";
  own: TypedSize;
  dataDisks: string[];
  name: string;
  password: string;
  keys: string;
  node: string;
  group: string;
  tags: string;
  replica: boolean;
  private: boolean;
  allowRented: boolean;
  thin: boolean;
  tuning: TypedTuning;
  /** If undefined, the pool's default applies. */
  encrypted: boolean | undefined;
  sealed: boolean;
  lan: TypedLan;
  firewall: TypedFirewall;
  emulation: boolean;
  userData: string;
}

export const DEFAULT_VM_FORM: VmForm = {
  system: "",
  windows: false,
  drivers: "",
  size: "small",
  own: { cpus: "2", memory: "2", disk: "20" },
  dataDisks: [],
  name: "",
  password: "",
  keys: "",
  node: "",
  group: "",
  tags: "",
  replica: true,
  private: false,
  allowRented: false,
  thin: false,
  tuning: typedTuning({}),
  encrypted: undefined,
  sealed: false,
  lan: typedLan({}),
  firewall: typedFirewall({}),
  emulation: false,
  userData: "",
};

const size = (vcpus: number, memory: number, disk: number): Size => ({ vcpus, memory_bytes: memory * GIB, disk_bytes: disk * GIB });

/** Installers need more memory than cloud images. The small size for Windows is the minimum that Windows 11 accepts. */
export function presets(iso: boolean, windows: boolean): Record<"small" | "medium" | "large", Size> {
  if (windows) return { small: size(2, 4, 64), medium: size(2, 8, 128), large: size(4, 16, 256) };
  return { small: iso ? size(1, 2, 20) : size(1, 1, 0), medium: size(2, 4, 50), large: size(4, 8, 100) };
}

/** The body for /v1/placement. With the login fields added, it is also the body for /v1/vms. */
export function demand(values: VmForm, iso: boolean): object {
  return {
    [iso ? "iso" : "image"]: values.system,
    ...(values.size === "own" ? readSize(values.own) : presets(iso, values.windows)[values.size]),
    ...dataDiskChanges([], values.dataDisks),
    name: values.name.trim(),
    windows: values.windows || undefined,
    iso2: (values.windows && iso && values.drivers) || undefined,
    node: values.node || undefined,
    group: values.group.trim() || undefined,
    tags: values.tags.trim() ? readTags(values.tags) : undefined,
    copy: values.replica ? undefined : "off",
    private: values.private || undefined,
    allow_rented: (values.allowRented && !values.private) || undefined,
    thin: values.thin || undefined,
    ...tuningChanges({}, values.tuning),
    encrypted: values.sealed || values.encrypted,
    sealed: values.sealed || undefined,
    ...lanChanges({ lan: false }, unlessRestricted(values.lan, isRestricted(values.firewall))),
    ...firewallChanges({}, values.firewall),
    allow_emulation: values.emulation || undefined,
  };
}

/** Converts a public key from the RFC 4716 format that PuTTY uses. The key's type is read from the key data. */
function fromPutty(block: string): string {
  const key = block
    .replace(/\\\n/g, "")
    .split("\n")
    .filter((line) => !line.includes(":"))
    .join("")
    .replace(/\s/g, "");
  const start = /^[A-Za-z0-9+/]{48}/.exec(key)?.[0];
  if (start === undefined) return block;
  const bytes = atob(start);
  return `${bytes.slice(4, 4 + bytes.charCodeAt(3))} ${key}`;
}

/** Splits pasted text into public keys, each on one line. The daemon validates them. */
export function readKeys(text: string): string[] {
  if (/PRIVATE KEY|PuTTY-User-Key-File/.test(text))
    throw new ApiError("invalid", "That is a private key, so it was not sent. Paste the public key from the file that ends in .pub.");
  return text
    .replace(/\r/g, "")
    .replace(/-+ BEGIN SSH2 PUBLIC KEY -+\n([^]*?)\n-+ END SSH2 PUBLIC KEY -+/g, (_, block: string) => fromPutty(block))
    .split("\n")
    .map((line) => line.trim())
    .filter((line) => line !== "" && !line.startsWith("#"));
}
