// A VM's page: its state and actions, anything that needs attention, and below that the tabs.
import { useEffect, useRef } from "preact/hooks";
import { path } from "../../api/client.ts";
import type { Vm } from "../../api/schema.ts";
import { displayName } from "../../lib/names.ts";
import { go, href } from "../../lib/route.ts";
import { vmState } from "../../lib/states.ts";
import { usePool } from "../../store/live.ts";
import { findVm, vmKey } from "../../store/pool.ts";
import { useMay } from "../../store/session.ts";
import { Badge, DayGraphs, Empty, LinkButton, Note, Page, Tabs } from "../../ui/index.ts";
import { unlistedVms } from "../recover/retired.ts";
import { Alarms } from "../app/Alarms.tsx";
import { Overview, Unflushed } from "../app/Overview.tsx";
import { AppProblems } from "../app/Parts.tsx";
import { type App, useApp } from "../app/useApp.ts";
import { Console } from "../console/Console.tsx";
import { ProblemsOf } from "../problems/ProblemList.tsx";
import { hasUpdates, isShare, updateWentWrong } from "../shared/apps.ts";
import { type LoadedNotes, NotesCard, useNotes } from "../shared/Notes.tsx";
import { useSealing } from "../shared/useSealing.ts";
import { Actions } from "./Actions.tsx";
import { Address } from "./Address.tsx";
import { AppCard, Updates } from "./AppCards.tsx";
import { Details } from "./Details.tsx";
import { DiskHealth } from "./DiskHealth.tsx";
import { DiskSpaceCard } from "./DiskSpaceCard.tsx";
import { Performance } from "./Performance.tsx";
import { RecoveryPoints } from "./RecoveryPoints.tsx";
import { Safety, SafetySummary } from "./Safety.tsx";
import { tabOf, vmTabs } from "./sections.ts";
import { Snapshots } from "./Snapshots.tsx";
import { State } from "./State.tsx";
import { UsbDevices } from "./UsbDevices.tsx";
import "./vm.css";
import { isOutOfReach, leadText } from "./words.ts";

const BACK: [string, string] = ["VMs", href("vms")];

/** The problems that this page shows as the VM's state, or in a section that has the controls to fix them. */
const EXPLAINED = [
  ...["vm-guest", "vm-lost", "vm-unknown"],
  ...["disk-corrupt", "disk-damaged", "disk-rewound", "guest-disk-full", "port"],
  ...["app-down", "app-problem", "sync-unflushed", "update-failed"],
];

interface TabProps {
  vm: Vm;
  /** Identifies the VM in a link. */
  vmKey: string;
  /** The word that follows it in the link. */
  section: string | undefined;
  app: App;
  notes: LoadedNotes;
  /** Set if the VM is sealed and this device may not open it, and gives the reason. */
  closed: string | undefined;
}

/** Finds the VM, and updates the URL if the VM is renamed. */
function useVm(key: string, rest: string[]): Vm | undefined {
  const pool = usePool();
  const id = useRef("");
  const vm = findVm(pool, id.current) ?? findVm(pool, key);
  const renamed = vm && key !== vm.id && key !== vm.name ? vmKey(pool, vm) : undefined;
  id.current = vm?.id ?? id.current;
  useEffect(() => {
    if (renamed !== undefined) location.replace(href("vms", renamed, ...rest));
  }, [renamed]);
  return vm;
}

function Usage({ vm }: { vm: Vm }) {
  if (isOutOfReach(vm)) return null;
  return (
    <>
      <Performance vm={vm} />
      <DayGraphs url={path`/v1/vms/${vm.id}/figures`} />
    </>
  );
}

function Sealed({ vm, closed }: Pick<TabProps, "vm" | "closed">) {
  if (!useMay().operate || !closed) return null;
  return (
    <Note>
      {vm.name} is sealed, so you cannot access its consoles, password, files, clones or settings from here. {closed}
    </Note>
  );
}

function OverviewTab({ vm, vmKey: key, app, notes, closed }: TabProps) {
  return (
    <>
      {updateWentWrong(vm) && <Updates vm={vm} />}
      {notes.text && <NotesCard name={vm.name} notes={notes} />}
      {vm.app ? (
        <Overview vm={vm} app={app} closed={closed} />
      ) : (
        <>
          <Sealed vm={vm} closed={closed} />
          <div class="columns">
            <Address vm={vm} />
            <div class="stack">
              <SafetySummary vm={vm} more={href("vms", key, "protection")} />
              <DiskSpaceCard vm={vm} />
            </div>
          </div>
          <Usage vm={vm} />
        </>
      )}
    </>
  );
}

function ConsoleTab({ vm, vmKey: key, section }: TabProps) {
  if (isOutOfReach(vm)) return <Note>The console will open as soon as {vm.node} can be reached.</Note>;
  return <Console vm={vm} kind={section === "screen" ? "screen" : "console"} onChoose={(kind) => go("vms", key, kind)} />;
}

function ProtectionTab({ vm }: TabProps) {
  return (
    <>
      <Safety vm={vm} />
      {!isOutOfReach(vm) && (
        <>
          <Snapshots vm={vm} />
          <RecoveryPoints vm={vm} />
          <DiskHealth vm={vm} />
        </>
      )}
    </>
  );
}

function DetailsTab({ vm, closed }: TabProps) {
  return (
    <>
      <Sealed vm={vm} closed={closed} />
      <div class="columns">
        <Details vm={vm} />
        {vm.app && <Address vm={vm} />}
        {vm.app && <AppCard vm={vm} />}
        {hasUpdates(vm) && <Updates vm={vm} />}
        <UsbDevices vm={vm} open={!isOutOfReach(vm) && !closed} />
      </div>
      {vm.app && <Usage vm={vm} />}
    </>
  );
}

const CONTENTS = { overview: OverviewTab, console: ConsoleTab, protection: ProtectionTab, details: DetailsTab };

function VmPage({ vm, vmKey: key, section }: Pick<TabProps, "vm" | "vmKey" | "section">) {
  const { operate, own } = useMay();
  const { closed } = useSealing(vm.sealed === true);
  const app = useApp(vm, Boolean(vm.app) && own && !closed);
  const notes = useNotes(path`/v1/vms/${vm.id}/notes`);

  const hasConsole = operate && !closed;
  const tab = tabOf(vm, section, hasConsole);
  const Contents = CONTENTS[tab];
  const props = { vm, vmKey: key, section, app, notes };
  const badge = (
    <>
      <Badge {...vmState(vm)} />
      {vm.sealed && <Badge tone="good" word="Sealed" />}
    </>
  );

  return (
    <Page
      title={displayName(vm)}
      back={isShare(vm) ? undefined : BACK}
      badge={badge}
      lead={leadText(vm)}
      actions={operate && <Actions {...props} closed={Boolean(closed)} />}
    >
      <div class="stack">
        <State vm={vm} />
        <AppProblems app={app} />
        <Alarms app={app} />
        {isShare(vm) && app.status && <Unflushed vm={vm} status={app.status} />}
        <ProblemsOf id={vm.id} except={EXPLAINED} />
        <Tabs label="Tabs" tabs={vmTabs(vm, key, tab, hasConsole)} />
        <Contents {...props} closed={closed} />
      </div>
    </Page>
  );
}

export function VmScreen({ route: [key = "", ...rest] }: { route: string[] }) {
  const vm = useVm(key, rest);
  const recoverable = unlistedVms(usePool()).length > 0;
  if (vm) return <VmPage key={vm.id} vm={vm} vmKey={key} section={rest[0]} />;

  const recover = <LinkButton href={href("recover", "machine")}>Recover a machine’s VMs</LinkButton>;
  const trash = (
    <LinkButton icon="trash" href={href("settings", "trash")}>
      Look in the trash
    </LinkButton>
  );
  return (
    <Page title={key} back={BACK}>
      <Empty
        icon="search"
        title="VM not found"
        actions={
          <>
            {recoverable && recover}
            {trash}
          </>
        }
      >
        It may have been renamed or removed{recoverable && ", or its machine may have been revoked or replaced"}.
      </Empty>
    </Page>
  );
}
