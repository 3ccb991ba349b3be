import type { Sealing } from "../../api/schema.ts";
import { type Loaded, useGet, useTick } from "../../store/hooks.ts";
import { usePool } from "../../store/live.ts";
import { useSession } from "../../store/session.ts";
import { isPinned, noAuthority } from "./sealing.ts";

/** No event reports that another machine has approved a release or a device. */
const POLL_MS = 10_000;

/** Loads the sealing state, but only if the pool has sealed a machine. `closed` is why this device has no authority. */
export function useSealing(wanted = true): Loaded<Sealing> & { closed: string | undefined } {
  const { machines, seen } = usePool();
  const { node, device = false } = useSession();
  const states = machines.map(({ sealing }) => sealing?.state).join();
  const loaded = useGet<Sealing>(wanted && machines.some(isPinned) ? "/v1/sealing" : null, [seen.history, states, useTick(POLL_MS)]);
  return { ...loaded, closed: noAuthority(loaded.data, node, device) };
}
