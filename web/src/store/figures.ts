import { useMemo } from "preact/hooks";
import type { Answer, Latest } from "../api/schema.ts";
import { useGet, useTick } from "./hooks.ts";
import { usePool } from "./live.ts";

/** Returns the latest figures, keyed by machine or VM ID. No event reports them, so they are polled, less often in a large pool. */
export function useFigures(): ReadonlyMap<string, Latest> {
  const tick = useTick(usePool().vms.length > 100 ? 20_000 : 5000);
  const { data, error } = useGet<Answer<"figures">>("/v1/figures", [tick]);
  return useMemo(() => {
    const all = data === undefined ? [] : [...data.nodes, ...data.vms];
    return new Map(all.map((latest) => [latest.id, error === undefined ? latest : { ...latest, status: "silent" }]));
  }, [data, error]);
}
