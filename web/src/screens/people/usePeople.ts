import type { Answer } from "../../api/schema.ts";
import { type Loaded, useGet, useTick } from "../../store/hooks.ts";
import { usePool } from "../../store/live.ts";

/** No event reports changes to people. */
const POLL_MS = 5000;

export function usePeople(): Loaded<Answer<"people">> {
  return useGet("/v1/people", [usePool().seen["log-entry"], useTick(POLL_MS)]);
}
