// Shows the dialog for a suggested step when its button is pressed.
import { useState } from "preact/hooks";
import type { Opening } from "../lib/steps.ts";
import { AddressDialog } from "../screens/machines/AddressDialog.tsx";
import { DrainDialog } from "../screens/machines/DrainDialog.tsx";
import { AdmitDialog, InviteDialog } from "../screens/machines/Joining.tsx";
import { JournalDialog } from "../screens/machines/JournalDialog.tsx";
import { LockedDiskDialog } from "../screens/machines/LockedDiskDialog.tsx";
import { RebootDialog } from "../screens/machines/RebootDialog.tsx";
import { RevokeDialog } from "../screens/machines/RevokeDialog.tsx";
import { RightsDialog } from "../screens/machines/RightsDialog.tsx";
import { AcceptRouter } from "../screens/machines/RouterDialog.tsx";
import { SelftestDialog } from "../screens/machines/SelftestDialog.tsx";
import { FailoverDialog } from "../screens/machines/FailoverDialog.tsx";
import { UnlockDialog } from "../screens/machines/UnlockDialog.tsx";
import { DismissConflict } from "../screens/problems/DismissConflict.tsx";
import { TimeZoneDialog } from "../screens/settings/TimeZone.tsx";
import { StartAnyway, StartFromReplica } from "../screens/vm/Corrupt.tsx";
import { CreateReplicas } from "../screens/vm/CreateReplicas.tsx";
import { AbandonMissing, RemoveReplica } from "../screens/vm/Rewound.tsx";
import { GrowDisk } from "../screens/vm/DiskSpaceCard.tsx";
import { DropTags, PassTags } from "../screens/vm/LanInterface.tsx";
import { Thaw } from "../screens/vm/State.tsx";
import { SyncDialog } from "../screens/vm/Sync.tsx";
import { VlansDialog } from "../screens/machines/VlansDialog.tsx";
import { pool } from "../store/live.ts";
import { findVm } from "../store/pool.ts";
import { Dialog } from "../ui/index.ts";
import { opened } from "../ui/Advice.tsx";

const OF_MACHINE = {
  address: AddressDialog,
  drain: DrainDialog,
  journal: JournalDialog,
  reboot: RebootDialog,
  revoke: RevokeDialog,
  rights: RightsDialog,
  router: AcceptRouter,
  takeover: FailoverDialog,
  unlock: UnlockDialog,
  vlans: VlansDialog,
};

export function StepDialog({ opening }: { opening: Opening }) {
  const { dialog, subject, problem } = opening;
  // Use the pool's state from when the dialog opened, so that what the user confirms cannot change in the meantime.
  const [then] = useState(pool.value);
  const onClose = () => {
    if (opened.value === opening) opened.set(undefined);
  };
  const gone = (
    <Dialog title={`${subject} no longer exists`} onClose={onClose}>
      <p>Nothing was changed.</p>
    </Dialog>
  );
  if (dialog === "invite") return <InviteDialog onClose={onClose} />;
  if (dialog === "selftest") return <SelftestDialog onClose={onClose} />;
  if (dialog === "time-zone") return <TimeZoneDialog onClose={onClose} />;
  if (dialog === "dismiss-conflict") return <DismissConflict problem={problem} onClose={onClose} />;
  if (dialog === "unlock-disk") {
    const { words = "", cause } = problem?.values ?? {};
    return <LockedDiskDialog node={subject} words={words} cause={cause} onClose={onClose} />;
  }
  if (dialog === "admit") {
    // Prefer the ID, because two machines may ask to join under the same name.
    const join =
      then.joins.find(({ id }) => id === problem?.subject.id) ??
      then.joins.find(({ id, name, fingerprint }) => [id, name, fingerprint].includes(subject));
    return join ? <AdmitDialog join={join} onClose={onClose} /> : gone;
  }
  if (dialog === "abandon") return <AbandonMissing id={subject} problem={problem} onClose={onClose} />;
  if (dialog === "remove-replica") return <RemoveReplica id={subject} problem={problem} onClose={onClose} />;
  if (dialog === "protect") return <CreateReplicas names={problem?.values.vms ?? [subject]} onClose={onClose} />;
  if (dialog === "thaw" || dialog === "grow-disk" || dialog === "sync" || dialog === "drop-tags" || dialog === "pass-tags") {
    const OfVm = { thaw: Thaw, "grow-disk": GrowDisk, sync: SyncDialog, "drop-tags": DropTags, "pass-tags": PassTags }[dialog];
    const vm = findVm(then, problem?.subject.id ?? "") ?? findVm(then, subject);
    return vm ? <OfVm vm={vm} onClose={onClose} /> : gone;
  }
  if (dialog === "start-anyway" || dialog === "start-from-replica") {
    const Start = dialog === "start-anyway" ? StartAnyway : StartFromReplica;
    const vm = findVm(then, problem?.subject.id ?? "") ?? findVm(then, subject);
    return vm ? <Start vm={vm} onClose={onClose} /> : gone;
  }
  const OfMachine = OF_MACHINE[dialog];
  return <OfMachine node={subject} onClose={onClose} />;
}
