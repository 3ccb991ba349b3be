// Keeps a console connected. Its stream ends whenever the VM restarts or moves, or ppn-node restarts.
import { send, socketUrl, toError } from "../../api/client.ts";
import type { Failure } from "../../api/schema.ts";
import { login } from "../../store/session.ts";
import type { Display } from "./display.ts";

export interface Connection {
  open: boolean;
  /** Why the last attempt failed. */
  problem?: Failure;
}

const REFUSED = 4000;
const PAUSE_MIN_MS = 500;
const PAUSE_MAX_MS = 15_000;
/** The server refuses a console by closing the open socket, so a connection counts as successful only after this time. */
const STEADY_MS = 3000;

/**
 * A WebSocket cannot prompt for the passkey. The owner's device therefore reads the VM's log first, because that approval also
 * covers consoles.
 */
async function allow(url: string, signal: AbortSignal): Promise<void> {
  const current = login.value;
  if (current.state !== "in" || current.session.right !== "owner" || !current.session.device) return;
  await (await send("GET", url.replace(/^\/web(.*)\/\w+$/, "/v1$1/logs?tail=1"), undefined, signal)).arrayBuffer();
}

/** Resolves when the socket closes, with the reason if the connection was refused. */
async function connectOnce(url: string, display: Display, onOpen: () => void, signal: AbortSignal): Promise<Failure | undefined> {
  await allow(url, signal);
  const address = await socketUrl(url);
  if (signal.aborted) return undefined;
  const socket = new WebSocket(address);
  const close = () => socket.close();
  signal.addEventListener("abort", close);
  socket.addEventListener("open", onOpen);
  display.attach(socket);
  const end = await new Promise<CloseEvent>((resolve) => socket.addEventListener("close", resolve));
  signal.removeEventListener("abort", close);
  return end.code === REFUSED ? { code: "refused", message: end.reason } : undefined;
}

export async function stayConnected(
  url: string,
  display: Display,
  onChange: (connection: Connection) => void,
  signal: AbortSignal,
): Promise<void> {
  const tell = (connection: Connection) => {
    if (!signal.aborted) onChange(connection);
  };
  for (let pause = PAUSE_MIN_MS; !signal.aborted; pause = Math.min(2 * pause, PAUSE_MAX_MS)) {
    const began = performance.now();
    let declined = false as boolean; // Do not retry if the user has dismissed the passkey prompt.
    const problem = await connectOnce(url, display, () => tell({ open: true }), signal).catch((thrown: unknown) => {
      const { code, message, next, other } = toError(thrown);
      declined = code === "page";
      return code === "offline" ? undefined : { code: "refused", message, next, other };
    });
    tell({ open: false, problem });
    if (declined) return;
    if (performance.now() - began > STEADY_MS) pause = PAUSE_MIN_MS;
    await new Promise((resolve) => setTimeout(resolve, pause));
  }
}
