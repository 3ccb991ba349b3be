// How a VM is named in a label or a sentence. Pure.
import type { Vm } from "../api/schema.ts";

/** Replaces the default name of the shared folders, "files", which would read as an ordinary word in a label such as "Open files". */
export const displayName = ({ name, app_url: url }: Pick<Vm, "name" | "app_url">): string =>
  name === "files" && url?.startsWith("\\\\") ? "Shared folders" : name;
