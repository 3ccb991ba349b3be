import { useMemo, useState } from "preact/hooks";
import type { Answer, BackupDestination } from "../../api/schema.ts";
import { problemsOf } from "../../lib/problems.ts";
import { href } from "../../lib/route.ts";
import { useGet, useTick } from "../../store/hooks.ts";
import { usePool } from "../../store/live.ts";
import { useMay } from "../../store/session.ts";
import { Card, Empty, ErrorNote, LinkButton, Loading, Page, toast, useToast } from "../../ui/index.ts";
import { Opens } from "../shared/Opens.tsx";
import { OwnerOnly } from "../shared/OwnerOnly.tsx";
import { AddDestination } from "./AddDestination.tsx";
import "./backups.css";
import { EarlierStates, OpenEarlierState } from "./EarlierStates.tsx";
import { Losses } from "./Losses.tsx";
import { isUsb, type Schedule, usable } from "./plan.ts";
import { Destinations } from "./Destinations.tsx";
import { RecoverySheet } from "./RecoverySheet.tsx";
import { LastRestore } from "./RestoreAll.tsx";
import { ScheduleCard } from "./ScheduleCard.tsx";
import { destinationTitle } from "./usb.ts";
import { type BackupStatus, VmBackups } from "./VmBackups.tsx";
import { Maintenance } from "./Maintenance.tsx";

const NOT_SCHEDULED =
  "This destination already contains backups, so the schedule was not changed. To back up to it, select it in the schedule.";

/** Returns the function to call when a destination with backups is added. Its warning lasts until the schedule changes. */
function useScheduleWarning(schedule: Schedule | undefined) {
  const scheduled = JSON.stringify([schedule?.place, schedule?.second_place]);
  const [added, setAdded] = useState<{ scheduled: string }>();
  const warning = useMemo(() => (added?.scheduled === scheduled ? { warning: NOT_SCHEDULED } : undefined), [added, scheduled]);
  useToast(warning);

  return (destination: BackupDestination) => {
    if (destination.restore_only) toast("You can now restore from these backups.");
    else setAdded({ scheduled });
  };
}

const RestoreLink = ({ hasDestinations }: { hasDestinations: boolean }) => (
  <LinkButton icon="undo" href={hasDestinations ? href("recover") : href("recover", "everything")}>
    Restore from a backup
  </LinkButton>
);

function NoDestinations({ onAdd }: { onAdd: () => void }) {
  const { own } = useMay();
  const add = (
    <button type="button" class="button primary" onClick={onAdd}>
      Add a destination
    </button>
  );
  return (
    <Card>
      <Empty icon="backup" title="Nothing is backed up yet" actions={own ? add : <OwnerOnly what="add a backup destination" />}>
        Choose where to store your backups: a USB disk, a NAS or S3. Backups are encrypted, and VMs keep running while they are backed up.
      </Empty>
    </Card>
  );
}

/** The owner can end a warning without adding a destination, by turning the schedule off and excluding the VMs. */
function WithoutDestinations({ statuses, ...setting }: { statuses: BackupStatus[]; schedule: Schedule | undefined; onChange: () => void }) {
  const isWarned = problemsOf(usePool().status).some(({ code, severity }) => code === "no-backups" && severity === "warning");
  return (
    <>
      {setting.schedule && <ScheduleCard titleOf={(location) => location} destinations={[]} {...setting} />}
      {(isWarned || statuses.some((vm) => vm.no_backup)) && <VmBackups statuses={statuses} destinations={[]} {...setting} />}
    </>
  );
}

function useBackupSetup() {
  const { seen, vms } = usePool();
  const cues = [seen.history, useTick(10_000)];
  const known = useGet<Answer<"backup_places">>("/v1/backup-places", cues);
  const planned = useGet<Answer<"backup_schedule">>("/v1/backup-schedule", [...cues, vms]);
  return {
    known,
    planned,
    destinations: known.data?.places ?? [],
    views: known.data?.views ?? [],
    schedule: planned.data?.schedule ?? undefined,
    error: known.error ?? planned.error,
    reload: () => {
      known.reload();
      planned.reload();
    },
  };
}

/** Returns a function that names a destination. A USB disk is named after its model, because its path means nothing to the owner. */
function useTitles(destinations: BackupDestination[]) {
  const usb = destinations.filter(isUsb).map(({ location }) => location);
  const disks = useGet<Answer<"usb_disks">>(usb.length > 0 ? "/v1/usb-disks" : null, [destinations.length]).data?.disks ?? [];
  return (location: string) => (usb.includes(location) ? destinationTitle(location, disks) : location);
}

export function Backups() {
  const { operate, own } = useMay();
  const [adding, setAdding] = useState(false);
  const [printing, setPrinting] = useState<BackupDestination>();
  const { known, planned, destinations, views, schedule, reload, error } = useBackupSetup();
  const onOpened = useScheduleWarning(schedule);
  const titleOf = useTitles(destinations);

  return (
    <Page
      title="Backups"
      lead="Backups let you recover a VM after a mistake, theft or fire."
      actions={
        <>
          {operate && <RestoreLink hasDestinations={destinations.length > 0} />}
          {own && known.data?.views && (
            <Opens dialog={(close) => <OpenEarlierState known={[...destinations, ...views]} onChange={reload} onClose={close} />}>
              Recover an earlier state
            </Opens>
          )}
        </>
      }
    >
      <div class="stack">
        <ErrorNote error={error} />
        <LastRestore />
        <Losses destinations={destinations} onChange={reload} />
        <EarlierStates views={views} onChange={reload} />
        {!(known.data && planned.data) && !error && <Loading />}
        {known.data?.places.length === 0 && <NoDestinations onAdd={() => setAdding(true)} />}
        {known.data?.places.length === 0 && planned.data && (
          <WithoutDestinations statuses={planned.data.vms} schedule={schedule} onChange={reload} />
        )}
        {destinations.length > 0 && planned.data && (
          <>
            <div class="columns even">
              <ScheduleCard titleOf={titleOf} schedule={schedule} destinations={destinations} onChange={reload} />
              <Destinations
                destinations={destinations}
                schedule={schedule}
                titleOf={titleOf}
                onAdd={() => setAdding(true)}
                onPrint={setPrinting}
                onChange={reload}
              />
            </div>
            <VmBackups statuses={planned.data.vms} destinations={destinations} schedule={schedule} onChange={reload} />
            <Maintenance destinations={destinations} titleOf={titleOf} onChange={reload} />
          </>
        )}
      </div>
      {adding && (
        <AddDestination
          destinations={destinations}
          schedule={usable(schedule)}
          onChange={reload}
          onCreated={setPrinting}
          onOpened={onOpened}
          onClose={() => setAdding(false)}
        />
      )}
      {printing && <RecoverySheet destination={printing} onClose={() => setPrinting(undefined)} />}
    </Page>
  );
}
