// A fake ppn-node, which also acts as ppn-web if a browser connects directly. It serves a fixed scene, and refuses all changes.
import { once } from "node:events";
import { existsSync, readFileSync } from "node:fs";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { extname, join } from "node:path";
import type { Session } from "../../../web/src/store/session.ts";
import { ANSWERS, COMMANDS, firstEvents, stamped } from "./answers.ts";
import type { Scene } from "./scenes.ts";

const TYPES: Partial<Record<string, string>> = {
  ".html": "text/html",
  ".js": "text/javascript",
  ".css": "text/css",
  ".svg": "image/svg+xml",
  ".png": "image/png",
};
const POLICY = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data: blob:; font-src 'self'; connect-src 'self'";
const HEARTBEAT_MS = 5000;

export class StandIn {
  readonly scene: Scene;
  right: Session["right"] = "owner";
  private readonly root: string;
  /** While it is set, /v1/events is refused. */
  private away = false;
  private readonly watchers = new Set<ServerResponse>();
  private readonly server = createServer((request, response) => this.serve(request, response));
  private readonly heartbeat = setInterval(() => this.emit({ type: "heartbeat" }), HEARTBEAT_MS);

  /** `root` contains the built web UI. */
  constructor(scene: Scene, root: string) {
    this.scene = scene;
    this.root = root;
  }

  /** Returns the web UI's URL. */
  async listen(): Promise<string> {
    await once(this.server.listen(0, "127.0.0.1"), "listening");
    return `http://127.0.0.1:${(this.server.address() as AddressInfo).port}/`;
  }

  async listenAt(socket: string): Promise<void> {
    await once(this.server.listen(socket), "listening");
  }

  emit(event: object): void {
    for (const watcher of this.watchers) watcher.write(`${JSON.stringify(stamped(event))}\n`);
  }

  setAway(away: boolean): void {
    this.away = away;
    if (away) for (const watcher of this.watchers) watcher.destroy();
  }

  close(): void {
    clearInterval(this.heartbeat);
    this.server.close();
    this.server.closeAllConnections();
  }

  private serve(request: IncomingMessage, response: ServerResponse): void {
    const { pathname, searchParams } = new URL(request.url ?? "/", "http://localhost");
    const json = (status: number, body: object) =>
      response.writeHead(status, { "Content-Type": "application/json" }).end(`${JSON.stringify({ schema: 1, ...body })}\n`);
    const file = join(this.root, pathname === "/" ? "index.html" : pathname);
    const result = COMMANDS[pathname.replace("/web/commands/", "")];
    const [answer] = Object.entries(ANSWERS).flatMap(([route, make]) => {
      const match = new RegExp(`^${route.replace(/\{\w+\}/, "([^/]+)")}$`).exec(`${request.method ?? ""} ${pathname}`);
      return match === null ? [] : [make(this.scene, match[1] ?? "", searchParams)];
    });
    request.resume();
    if (pathname === "/v1/events") this.watch(response);
    else if (pathname === "/web/session") json(200, { token: "stand-in", right: this.right, who: "anna", node: this.scene.status.name });
    else if (pathname === "/web/imports") json(200, { imports: [], may_add: true });
    else if (result !== undefined) json(200, { done: true, result });
    else if (answer !== undefined) json(200, answer);
    else if (extname(file) !== "" && existsSync(file))
      response
        .writeHead(200, { "Content-Type": TYPES[extname(file)] ?? "font/woff2", "Content-Security-Policy": POLICY })
        .end(readFileSync(file));
    else json(501, { error: { code: "unsupported", message: "the stand-in only shows a pool; use a lab for this" } });
  }

  private watch(response: ServerResponse): void {
    if (this.away) {
      response.destroy();
      return;
    }
    response.writeHead(200, { "Content-Type": "application/x-ndjson" });
    response.write(
      firstEvents(this.scene)
        .map((event) => `${JSON.stringify(event)}\n`)
        .join(""),
    );
    this.watchers.add(response);
    response.on("close", () => this.watchers.delete(response));
  }
}
