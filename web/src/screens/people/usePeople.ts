import { type Loaded, useGet, useTick } from "../../store/hooks";
import { usePool } from "../../store/live";

export interface Person {
  id: string;
  name: string;
  vms: { id: string; name: string; operate: boolean; problem?: string }[];
  devices: string[];
}

/** No event tells of a change of people. */
const POLL_MS = 5000;

export function usePeople(): Loaded<{ people: Person[] }> {
  return useGet("/v1/people", [usePool().seen["log-entry"], useTick(POLL_MS)]);
}
