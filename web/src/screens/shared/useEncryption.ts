import type { Encryption } from "../../api/schema.ts";
import { type Loaded, useGet, useTick } from "../../store/hooks.ts";
import { usePool } from "../../store/live.ts";

/** No event reports that a key share has arrived. */
const POLL_MS = 10_000;

export function useEncryption(wanted = true): Loaded<Encryption> {
  const { seen, status } = usePool();
  return useGet<Encryption>(wanted ? "/v1/encryption" : null, [seen.history, status?.alarms?.length, useTick(POLL_MS)]);
}
