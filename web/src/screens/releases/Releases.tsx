// Selects the cards about PPN OS releases for each screen.
import { useEffect, useState } from "preact/hooks";
import type { Upgrade } from "../../api/schema.ts";
import { useGet, useTick } from "../../store/hooks.ts";
import { usePool } from "../../store/live.ts";
import { ErrorNote, Loading } from "../../ui/index.ts";
import { Following } from "./Following.tsx";
import { Offer } from "./Offer.tsx";
import { UpgradeCard } from "./Upgrade.tsx";

/** No event reports the progress of a download or an upgrade. */
const POLL_MS = 3000;
/** Home stays open for days, so it polls slowly until something is in progress. A new release or an approval comes with an event. */
const IDLE_POLL_MS = 60_000;

const inProgress = ({ approved, nodes, feed }: Upgrade) =>
  feed?.state === "downloading" || (approved !== undefined && nodes.some(({ state }) => state !== "current"));

function useUpgrade(wanted = true, mayIdle = false) {
  const { seen } = usePool();
  const [busy, setBusy] = useState(false);
  const tick = useTick(mayIdle && !busy ? IDLE_POLL_MS : POLL_MS);
  const loaded = useGet<Upgrade>(wanted ? "/v1/upgrade" : null, [tick, seen.problems, seen.history]);

  useEffect(() => setBusy(loaded.data === undefined || inProgress(loaded.data)), [loaded.data]);
  return loaded;
}

/** Used on Machines, and with `onlyNews` on Home. Renders nothing if no machine runs PPN OS. */
export function Releases({ onlyNews }: { onlyNews?: boolean }) {
  const { data, reload } = useUpgrade(
    usePool().machines.some((machine) => machine.os),
    onlyNews,
  );
  if (data === undefined) return null;
  return (
    <>
      <Offer feed={data.feed} onChange={reload} />
      <UpgradeCard upgrade={data} onChange={reload} onlyNews={onlyNews} />
    </>
  );
}

export function ReleaseSettings() {
  const { data, error, reload } = useUpgrade();
  if (data === undefined) return error ? <ErrorNote error={error} /> : <Loading />;
  return (
    <>
      <Offer feed={data.feed} withdrawn onChange={reload} />
      <UpgradeCard upgrade={data} onChange={reload} onlyNews />
      <Following feed={data.feed} onChange={reload} />
    </>
  );
}
