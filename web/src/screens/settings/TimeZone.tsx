import { useState } from "preact/hooks";
import { request } from "../../api/client.ts";
import type { Answer } from "../../api/schema.ts";
import { zoneOptions, zoneWithTime } from "../../lib/zones.ts";
import { useGet } from "../../store/hooks.ts";
import { usePool } from "../../store/live.ts";
import { useMay } from "../../store/session.ts";
import { Card, ErrorNote, Facts, FormDialog, Loading, Select } from "../../ui/index.ts";
import { Opens } from "../shared/Opens.tsx";

const URL = "/v1/time-zone";
const browserZone = () => new Intl.DateTimeFormat().resolvedOptions().timeZone;

export const useZone = () => useGet<Answer<"time_zone">>(URL, [usePool().seen.history]);

/** If the pool has no time zone, the browser's zone is preselected. */
export function TimeZoneDialog({ current = "", onChange, onClose }: { current?: string; onChange?: () => void; onClose: () => void }) {
  const [zone, setZone] = useState(current || browserZone());
  const options = zoneOptions(current, browserZone(), Intl.supportedValuesOf("timeZone"));
  return (
    <FormDialog
      title="Pool time zone"
      action="Use this zone"
      onClose={onClose}
      onSubmit={() => request("POST", URL, { zone }).then(onChange)}
    >
      <Select label="Time zone" value={zone} options={options} onChange={setZone} hint={`This device is set to ${browserZone()}.`} />
      <p>The time zone applies immediately to backups and nightly updates, and is used for new VMs.</p>
      <p class="hint">Windows VMs get this local time the next time they start, so select the same time zone in Windows.</p>
    </FormDialog>
  );
}

export function TimeZone() {
  const { data, error, reload } = useZone();
  const change = (close: () => void) => <TimeZoneDialog current={data?.zone} onChange={reload} onClose={close} />;
  return (
    <Card
      title="Time zone"
      actions={
        useMay().operate &&
        data && (
          <Opens small dialog={change}>
            {data.zone ? "Change" : "Set the time zone"}
          </Opens>
        )
      }
    >
      <ErrorNote error={error} />
      {!data && !error && <Loading />}
      {data && (
        <Facts
          rows={[
            ["The pool", data.zone ? zoneWithTime(data.zone, new Date()) : "Not set. Each machine uses its own time zone (UTC on PPN OS)."],
            ["This device", browserZone()],
          ]}
        />
      )}
    </Card>
  );
}
