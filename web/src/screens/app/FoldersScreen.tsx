// The first screen of a shared-folder app: its folders and files. Its administration is on the VM's screen.
import type { Vm } from "../../api/schema.ts";
import { displayName } from "../../lib/names.ts";
import { href } from "../../lib/route.ts";
import { vmState } from "../../lib/states.ts";
import { useNow } from "../../store/hooks.ts";
import { usePool } from "../../store/live.ts";
import { vmKey } from "../../store/pool.ts";
import { useMay } from "../../store/session.ts";
import { Badge, Card, Icon, Note, Page, Tabs } from "../../ui/index.ts";
import { FOLDERS_RECIPE } from "../shared/apps.ts";
import { OwnerOnly } from "../shared/OwnerOnly.tsx";
import { useSealing } from "../shared/useSealing.ts";
import { vmTabs } from "../vm/sections.ts";
import { leadText } from "../vm/words.ts";
import { Alarms } from "./Alarms.tsx";
import { Browser } from "./Browser.tsx";
import { ChangeLog } from "./ChangeLog.tsx";
import { JobRow } from "./Jobs.tsx";
import { AddressCard, FromBackup, Outdated } from "./Overview.tsx";
import { AppProblems, Asking, Buttons, EntryFacts } from "./Parts.tsx";
import type { Item } from "./states.ts";
import { type AppStatus, type Entry, partOf, permissionsLine } from "./status.ts";
import { Upgrade } from "./Upgrade.tsx";
import { type App, useApp } from "./useApp.ts";
import { offers, recentJob } from "./versions.ts";

/** Without `link`, the folders cannot be opened. */
function FolderRows({ status, kind, link }: { status: AppStatus; kind: string; link?: (item: Item) => string }) {
  const who = (entry: Entry) =>
    entry.person ? status.people.find(({ id }) => id === entry.person)?.name : permissionsLine(entry, status.people, status.teams);
  return (
    <ul class="rows folder-list">
      {status.entries
        .filter((entry) => entry.kind === kind)
        .map((entry) => (
          <li key={entry.name}>
            <div class="entry">
              <Icon name="folder" />
              <div>
                <strong>
                  <bdi>{link ? <a href={link([entry.name])}>{entry.name}</a> : entry.name}</bdi>
                </strong>
                <span class="hint">{who(entry)}</span>
                <EntryFacts entry={entry} />
              </div>
            </div>
            {link && <Icon name="next" />}
          </li>
        ))}
    </ul>
  );
}

function FolderList({ vm, app, status, link }: { vm: Vm; app: App; status: AppStatus; link?: (item: Item) => string }) {
  const add = partOf(status, "folder").actions.filter(({ name }) => name === "folder-add");
  const actions = (
    <>
      <ChangeLog app={app} />
      <Buttons app={app} actions={add} />
    </>
  );
  return (
    <Card title="Folders" actions={actions}>
      <FolderRows status={status} kind="folder" link={link} />
      {status.entries.some(({ kind }) => kind === "home") && (
        <>
          <h3>Personal folders</h3>
          <FolderRows status={status} kind="home" link={link} />
        </>
      )}
      {link ? (
        <p class="hint">Open a folder to download files or get back earlier ones. To add or edit files, connect to the address below.</p>
      ) : (
        <div class="row">
          <FromBackup vm={vm} />
        </div>
      )}
    </Card>
  );
}

function Unavailable({ vm, closed, details }: { vm: Vm; closed: string | undefined; details: string }) {
  const { own } = useMay();
  if (vm.state === "running")
    return closed ? (
      <Note>
        {vm.name} is sealed, so you cannot open its folders from here. {closed}
      </Note>
    ) : (
      <OwnerOnly what="see the folders and their files" />
    );
  return (
    <>
      <Note tone="warn">
        The folders cannot be opened, because their VM is not running. <a href={details}>See why, and what to do</a>
      </Note>
      {own && (
        <div class="row">
          <FromBackup vm={vm} />
        </div>
      )}
    </>
  );
}

export function FoldersScreen({ vm, item }: { vm: Vm; item: Item }) {
  const key = vmKey(usePool(), vm);
  const { closed } = useSealing(vm.sealed === true);
  const { operate, own } = useMay();
  const open = own && !closed && vm.state === "running";
  const app = useApp(vm, open, undefined, { prompt: true });
  const { status } = app;
  const job = recentJob(status, useNow());
  const link = offers(status, "version-files") && ((to: Item) => href("folders", key, ...to));
  const browsing = link && item.length > 0;

  return (
    <Page title={displayName(vm)} badge={<Badge {...vmState(vm)} />} lead={leadText(vm)}>
      <div class="stack">
        <AppProblems app={app} />
        <Alarms app={app} />
        <Tabs label="Tabs" tabs={vmTabs(vm, key, "files", operate && !closed)} />
        {open ? <Asking app={app} /> : <Unavailable vm={vm} closed={closed} details={href("vms", key)} />}
        {job && (
          <Card>
            <ul class="rows" aria-label="The latest change" aria-live="polite">
              <JobRow app={app} job={job} />
            </ul>
          </Card>
        )}
        {browsing && <Browser key={item[0]} app={app} item={item} link={link} />}
        {!browsing && status && !status.outdated && <FolderList vm={vm} app={app} status={status} link={link} />}
        {status?.outdated && <Outdated vm={vm} />}
        {vm.app === FOLDERS_RECIPE && <Upgrade app={app} />}
        {!browsing && <AddressCard vm={vm} app={app} />}
      </div>
    </Page>
  );
}
