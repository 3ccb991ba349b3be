// Converts between the form of an import and the query of its request, and describes its progress. Pure.
import { bytes } from "../../lib/format.ts";
import type { ImportJob } from "../../store/imports.ts";
import type { Step } from "../shared/AddImage.tsx";
import { lanChanges, typedLan, unlessRestricted } from "../shared/lan.ts";

export const MEMORY_MIN_MIB = 64;

export const DEFAULT_IMPORT_FORM = {
  name: "",
  systemDisk: "",
  cpus: "",
  memory: "",
  fromOvf: true,
  windows: false,
  noInternet: false,
  lan: typedLan({}),
  thin: false,
  emulation: false,
  allowRented: false,
  noEncrypt: false,
  start: true,
};

export type ImportForm = typeof DEFAULT_IMPORT_FORM;

export const hasOvf = (fileName: string): boolean => /\.(ovf|ova|ova\.gz)$/i.test(fileName);

export const isExport = (fileName: string): boolean => /\.ppnvm$/i.test(fileName);

/** Returns 0 if the field is empty. */
export const memoryMib = ({ memory }: ImportForm): number => Math.round(Number(memory) * 1024);

/** The fields of a request that differ from a VM's default network settings. */
export const networkOf = ({ lan, noInternet }: ImportForm) => ({
  ...lanChanges({ lan: false }, unlessRestricted(lan, noInternet)),
  ...(noInternet && { no_internet: true }),
});

/** Returns the parameters, each with a leading "&". */
export function optionsOf(form: ImportForm, isOva: boolean): string {
  const { no_internet = false, ...network } = networkOf(form);
  const { lan, mac, vlan } = typedLan(network);
  const { cpus, windows, thin, emulation } = form;
  const memory = form.memory && `${memoryMib(form)}M`;
  const flags = { from_ovf: isOva && form.fromOvf, lan, no_lan: !lan, no_internet, windows, thin, emulation, stopped: !form.start };

  return Object.entries({
    ...flags,
    cpus,
    memory,
    mac,
    vlan,
    system_disk: form.systemDisk,
    ...(form.allowRented && { allow_rented: true }),
    ...(form.noEncrypt && { no_encrypt: true }),
  })
    .map(([key, value]) => `&${key}=${encodeURIComponent(value)}`)
    .join("");
}

export function formOf({ name, query }: Pick<ImportJob, "name" | "query">): ImportForm {
  const parameters = new URLSearchParams(query);
  const text = (key: string) => parameters.get(key) ?? "";
  const flag = (key: string) => text(key) === "true";

  return {
    name,
    systemDisk: text("system_disk"),
    cpus: text("cpus"),
    memory: text("memory") && String(parseInt(text("memory")) / 1024),
    fromOvf: flag("from_ovf"),
    windows: flag("windows"),
    noInternet: flag("no_internet"),
    lan: { lan: flag("lan"), mac: text("mac"), vlan: text("vlan") },
    thin: flag("thin"),
    emulation: flag("emulation"),
    allowRented: flag("allow_rented"),
    noEncrypt: flag("no_encrypt"),
    start: !flag("stopped"),
  };
}

export const fileNameOf = ({ query }: ImportJob): string => new URLSearchParams(query).get("file") ?? "The file";

export function stepOf({ state, sent_bytes: sent, size_bytes: size, progress, percent }: ImportJob): Step {
  if (state === "uploading" && sent === undefined) return { label: "Uploading from another tab" };
  if (state === "uploading") return { label: "Uploading", done: sent, total: size, text: `${bytes(sent ?? 0)} of ${bytes(size)}` };
  return { label: progress ?? "Checking the file", done: percent, total: percent === undefined ? 0 : 100 };
}
