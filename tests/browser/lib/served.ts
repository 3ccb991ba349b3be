import { spawn } from "node:child_process";
import { createInterface } from "node:readline";

/** Runs `ppn web` for the daemon at `socket` while `work` uses its link. `root` contains the built web UI. */
export async function served<T>(ppn: string, socket: string, root: string, work: (link: string, pid: number) => Promise<T>): Promise<T> {
  const child = spawn(ppn, ["web", "--no-open"], { env: { ...process.env, PPN_SOCKET: socket, PPN_WEB_ROOT: root } });
  let output = "";
  child.stderr.on("data", (chunk: Buffer) => (output += chunk.toString()));
  try {
    for await (const link of createInterface(child.stdout)) return await work(link, child.pid ?? 0);
    throw new Error(`ppn web printed no link: ${output}`);
  } finally {
    child.kill();
  }
}

export const routeOf = (link: string, route: string): string => `${new URL(link).origin}/#/${route}`;
