// Signs in. A sign-in link contains a single-use code, and a device is identified by its address.
import { request, setToken, toError, UPGRADE_REQUIRED } from "../api/client.ts";
import { Cell, useCell } from "../lib/cell.ts";

/** The answer of /web/session, which is a route of ppn-web and not of the API. */
export interface Session {
  right: "owner" | "operate" | "look" | "person";
  who: string;
  node: string;
  /** False for `ppn web` on a machine. */
  device?: boolean;
}

export type Login =
  | { state: "pending" }
  | { state: "in"; session: Session }
  | { state: "out"; why: "link" | "none" | "ended" | "offline" | "https"; message: string };

const KEY = "ppn-token";

export const login = new Cell<Login>({ state: "pending" });

export function useSession(): Session {
  const current = useCell(login);
  return current.state === "in" ? current.session : { right: "look", who: "", node: "" };
}

/**
 * `operate` covers VMs, images, backups, failover and alerts. `own` also covers members, devices and keys. A device has `own` only
 * over HTTPS, which its passkey requires.
 */
export interface May {
  operate: boolean;
  own: boolean;
}

export function useMay(): May {
  const { right, device } = useSession();
  return { operate: right === "operate" || right === "owner", own: right === "owner" && (!device || location.protocol === "https:") };
}

async function resume(): Promise<Session | null> {
  const token = sessionStorage.getItem(KEY);
  if (token === null) return null;
  setToken(token, () => undefined);
  return request<Session>("GET", "/web/session").catch((thrown: unknown) => {
    if (toError(thrown).status === 0) throw thrown;
    return null;
  });
}

async function begin(code: string | undefined): Promise<Session> {
  setToken("", () => undefined);
  const { token, ...session } = await request<Session & { token: string }>("POST", "/web/session", { code });
  sessionStorage.setItem(KEY, token);
  return session;
}

export async function logIn(): Promise<void> {
  const code = /^#code=(.*)$/.exec(location.hash)?.[1];
  const had = sessionStorage.getItem(KEY) !== null;
  if (code !== undefined) history.replaceState(null, "", "#/");
  try {
    const session = (await resume()) ?? (await begin(code));
    setToken(sessionStorage.getItem(KEY) ?? "", () => {
      setToken("", () => undefined);
      void logIn();
    });
    login.set({ state: "in", session });
  } catch (thrown) {
    const { status, message } = toError(thrown);
    const why = status === 0 ? "offline" : status === UPGRADE_REQUIRED ? "https" : code !== undefined ? "link" : had ? "ended" : "none";
    login.set({ state: "out", why, message });
  }
}
