// Keeps a console connected: its stream ends whenever the VM restarts or moves, or ppn-node restarts.
import { socketUrl, toError } from "../../api/client";
import type { Display } from "./display";

export interface Connection {
  open: boolean;
  /** Why the last try failed. */
  problem?: string;
}

const REFUSED = 4000;
const PAUSE_MIN_MS = 500;
const PAUSE_MAX_MS = 15_000;
/** A refusal comes as the end of an open socket, so a socket counts as good only after a while. */
const STEADY_MS = 3000;

/** Gives the reason for a refusal. */
async function connectOnce(url: string, display: Display, onOpen: () => void, signal: AbortSignal): Promise<string | undefined> {
  const address = await socketUrl(url);
  if (signal.aborted) return undefined;
  const socket = new WebSocket(address);
  const close = () => socket.close();
  signal.addEventListener("abort", close);
  socket.addEventListener("open", onOpen);
  display.attach(socket);
  const end = await new Promise<CloseEvent>((resolve) => socket.addEventListener("close", resolve));
  signal.removeEventListener("abort", close);
  return end.code === REFUSED ? end.reason : undefined;
}

export async function stayConnected(url: string, display: Display, onChange: (connection: Connection) => void, signal: AbortSignal): Promise<void> {
  const tell = (connection: Connection) => {
    if (!signal.aborted) onChange(connection);
  };
  for (let pause = PAUSE_MIN_MS; !signal.aborted; pause = Math.min(2 * pause, PAUSE_MAX_MS)) {
    const began = performance.now();
    const problem = await connectOnce(url, display, () => tell({ open: true }), signal).catch((thrown: unknown) => {
      const { code, message } = toError(thrown);
      return code === "offline" ? undefined : message;
    });
    tell({ open: false, problem });
    if (performance.now() - began > STEADY_MS) pause = PAUSE_MIN_MS;
    await new Promise((resolve) => setTimeout(resolve, pause));
  }
}
