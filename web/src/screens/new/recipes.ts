// From the form of a new app to the command that makes it. Pure.
import { ApiError } from "../../api/client";
import type { Failure } from "../../api/types";
import { GIB, MIB } from "../../lib/format";
import { withoutFlags } from "../shared/flags";
import { checkedName } from "../shared/names";

/** WEB_COMMAND_BODY_MAX of ppn-web. */
const BODY_MAX = 16 * 1024;

export interface Recipe {
  name: string;
  title: string;
  description: string;
  memory_bytes: number;
  disk_bytes: number;
  web: boolean;
  compose: boolean;
  settings: { name: string; ask: string; default?: string; secret: boolean }[];
}

export interface AppWish {
  name: string;
  domain: string;
  node: string;
  emulation: boolean;
  /** In GiB. Empty: as the recipe says. */
  memory: string;
  disk: string;
  settings: Partial<Record<string, string>>;
  compose: string;
  env: string;
}

export const FIRST_APP_WISH: AppWish = { name: "", domain: "", node: "", emulation: false, memory: "", disk: "", settings: {}, compose: "", env: "" };

/** Those that `ppn up` asks for on a terminal. Secrets are made in the guest. */
export const askedSettings = ({ settings }: Recipe): Recipe["settings"] => settings.filter((one) => !one.secret && (one.ask !== "" || one.default === undefined));

const size = (gib: string) => (gib.trim() === "" ? "" : `${Math.round((Number(gib) * GIB) / MIB)}M`);

export function upCommand(recipe: Recipe, wish: AppWish): [name: string, fields: object] {
  const domain = wish.domain.trim().toLowerCase().replace(/^https?:\/\/|\/$/g, "");
  const shared = { name: checkedName(wish.name), domain, node: wish.node, emulation: wish.emulation, memory: size(wish.memory), disk: size(wish.disk) };
  if (!recipe.compose) return ["up", { ...shared, recipe: recipe.name, settings: Object.fromEntries(Object.entries(wish.settings).filter(([, value]) => value)) }];
  const fields = { ...shared, compose: wish.compose, env: wish.env };
  if (wish.compose.trim() === "") throw new ApiError("invalid", "The Compose file is missing. Choose it, or paste its text.");
  if (new TextEncoder().encode(JSON.stringify(fields)).length > BODY_MAX)
    throw new ApiError("too_big", "The page takes about 15 KiB for both files together. Remove their comments, or use `ppn up compose.yaml` on a machine of the pool.");
  return ["up-compose", fields];
}

/** Notepad and PowerShell may save UTF-16. The decoder drops a byte order mark. */
export function textOf(bytes: Uint8Array): string {
  return new TextDecoder(bytes[0] === 0xff && bytes[1] === 0xfe ? "utf-16le" : "utf-8").decode(bytes);
}

/** `ppn up` indents what the guest has said. ppn-web hands it the .env on its standard input. */
export function explain({ code, message }: Failure, name: string): { error: Failure; guest: string } {
  const lines = message.split("\n");
  const own = lines.filter((line) => !line.startsWith("  ")).join("\n").replace(/^standard input/gm, "The file .env").replace("said above, and repeat this command", "said below, and try again");
  return {
    error: { code, message: code === "confirm" ? `Another VM is named ${name}. Choose another name.` : withoutFlags(own) },
    guest: lines.filter((line) => line.startsWith("  ")).map((line) => line.slice(2)).join("\n"),
  };
}
