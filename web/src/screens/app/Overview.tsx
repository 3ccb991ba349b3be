// An app's Overview tab, which for shared folders is their Administration tab.
import type { Answer, Vm } from "../../api/schema.ts";
import { ago } from "../../lib/format.ts";
import { displayName } from "../../lib/names.ts";
import { href } from "../../lib/route.ts";
import { useGet, useNow } from "../../store/hooks.ts";
import { useMay } from "../../store/session.ts";
import { Card, Facts, LinkButton, Note } from "../../ui/index.ts";
import { BackupFiles } from "../backups/BackupFiles.tsx";
import { AddPerson } from "../people/PersonForm.tsx";
import { usePeople } from "../people/usePeople.ts";
import { FOLDERS_RECIPE, isShare } from "../shared/apps.ts";
import { Opens } from "../shared/Opens.tsx";
import { OwnerOnly } from "../shared/OwnerOnly.tsx";
import { usePorts } from "../vm/Address.tsx";
import { DiskSpaceCard } from "../vm/DiskSpaceCard.tsx";
import { portEndpoints } from "../vm/words.ts";
import { AppAddress } from "./AppAddress.tsx";
import { Exemptions } from "./Exemptions.tsx";
import { FileCheck } from "./FileCheck.tsx";
import { LoginsDialog } from "./Logins.tsx";
import { ImportFiles } from "./ImportFiles.tsx";
import { publishedShare } from "./office.ts";
import { Asking, Buttons, Contents, Entries } from "./Parts.tsx";
import { Scanners } from "./Scanners.tsx";
import { type AppStatus, type CardName, flushing, isEmpty, type Part, partOf } from "./status.ts";
import { Upgrade } from "./Upgrade.tsx";
import type { App } from "./useApp.ts";

interface Props {
  vm: Vm;
  app: App;
}

const FOLDED_KINDS = [
  ["home", "Personal folders"],
  ["removed", "Removed folders"],
] as const;

export function AddressCard({ vm, app }: Props) {
  const { ports } = usePorts(vm);
  const endpoints = ports.filter(({ problem }) => !problem && !isShare(vm)).flatMap(portEndpoints);
  const published = endpoints.map(({ text, link }) => (
    <div key={text}>
      {link ? (
        <a href={link} target="_blank" rel="noreferrer">
          {text}
        </a>
      ) : (
        text
      )}
    </div>
  ));
  return (
    <Card title="Address">
      {published.length > 0 && <Facts rows={[["Published at", published]]} />}
      <AppAddress vm={vm} published={publishedShare(vm, ports)} facts={app.status?.facts} />
      {vm.app_url?.startsWith("https") && (
        <p class="hint">
          If your browser shows a certificate warning, follow the steps under <a href={href("settings", "https")}>HTTPS</a>.
        </p>
      )}
    </Card>
  );
}

function Folders({ app, part }: { app: App; part: Part }) {
  const ofKind = (wanted: string) => part.entries.filter(({ kind }) => kind === wanted);
  return (
    <Card title="Folders" actions={<Buttons app={app} actions={part.actions.filter(({ kind }) => kind !== "home")} />}>
      <Contents app={app} part={{ ...part, entries: ofKind("folder") }} />
      {FOLDED_KINDS.map(
        ([kind, title]) =>
          ofKind(kind).length > 0 && (
            <details key={kind} class="more">
              <summary>
                {title} ({ofKind(kind).length})
              </summary>
              <Entries app={app} entries={ofKind(kind)} />
              {kind === "home" && <Buttons app={app} actions={part.actions.filter((action) => action.kind === kind)} />}
            </details>
          ),
      )}
    </Card>
  );
}

function PeopleCard({ vm, app, part, open }: Props & { part: Part | undefined; open: boolean }) {
  const { data, reload } = usePeople();
  const people = data?.people.filter(({ access }) => access.some(({ id }) => id === vm.id));
  const logins = (title: string, person?: string) => (close: () => void) => (
    <LoginsDialog title={title} app={app} person={person} onClose={close} />
  );
  const onChange = () => {
    reload();
    app.reload();
  };
  return (
    <Card title="People" actions={useMay().own && <AddPerson small vms={[vm]} onChange={onChange} />}>
      {people?.length === 0 && <p class="muted">Nobody else has access yet.</p>}
      {Boolean(people?.length) && (
        <ul class="rows">
          {people?.map(({ id, name }) => (
            <li key={id}>
              <div>
                <a href={href("people", id)}>{name}</a>
              </div>
              {open && (
                <Opens small label={`Login for ${name}`} dialog={logins(`Login for ${name}`, id)}>
                  Login
                </Opens>
              )}
            </li>
          ))}
        </ul>
      )}
      {part && <Contents app={app} part={{ ...part, entries: [] }} />}
      <div class="row">
        {open && (
          <Opens small icon="lock" dialog={logins(`Logins for ${displayName(vm)}`)}>
            Show logins
          </Opens>
        )}
        <Buttons app={app} actions={part?.actions ?? []} />
        <LinkButton small kind="quiet" href={href("people")}>
          All people
        </LinkButton>
      </div>
      <OwnerOnly what="see this app’s logins and folders" />
    </Card>
  );
}

export function FromBackup({ vm }: { vm: Vm }) {
  const destinations = useGet<Answer<"backup_places">>("/v1/backup-places").data?.places;
  const schedule = useGet<Answer<"backup_schedule">>("/v1/backup-schedule").data?.schedule;
  if (destinations === undefined) return null;
  if (destinations.length === 0)
    return (
      <LinkButton small icon="backup" href={href("backups")}>
        Set up backups
      </LinkButton>
    );
  const first = schedule?.present_place ?? schedule?.place;
  const dialog = (close: () => void) => <BackupFiles destinations={destinations} first={first} vm={vm} onClose={close} />;
  return (
    <Opens small icon="backup" dialog={dialog}>
      Restore files from a backup
    </Opens>
  );
}

function Versions({ vm, app, part }: Props & { part: Part }) {
  const backup = { name: "backup", label: "Last backup", type: "text", value: ago(vm.backup_unix_ms, useNow()) };
  return (
    <Card title="Previous versions">
      <Contents app={app} part={{ ...part, facts: [...part.facts, backup] }} />
      {isShare(vm) && (
        <p class="hint">
          To get something back, open its folder under Files. In Windows, you can also right-click a file and choose Properties › Previous
          Versions. Deleted files are in the “Recycle Bin” folder.
        </p>
      )}
      <div class="row">
        <FromBackup vm={vm} />
        <Buttons app={app} actions={part.actions} />
      </div>
    </Card>
  );
}

export function Outdated({ vm }: { vm: Vm }) {
  return (
    <Card title="These shared folders use an older format">
      <p>
        Convert them to get per-folder permissions and previous versions that use less disk space. Your files, logins and previous versions
        are kept.
      </p>
      <Note tone="warn">
        The folders are unavailable while every file is copied, which can take hours. Make a backup first, and choose a quiet time.
      </Note>
      <div class="row">
        <LinkButton kind="primary" href={href("new", vm.name)}>
          Convert
        </LinkButton>
      </div>
    </Card>
  );
}

/** Warns if the file server buffers writes in memory, because even a replica that is in sync does not have those writes. */
export function Unflushed({ vm, status }: { vm: Vm; status: AppStatus }) {
  const state = flushing(status);
  if (!vm.sync || state === "yes") return null;
  if (state === "no")
    return (
      <Note tone="warn">The shared folders are not yet writing files straight to disk. The change takes about a minute to apply.</Note>
    );
  return (
    <Note tone="warn">
      These folders were set up by an earlier version of PPN, so files saved in the 30 seconds before a failure can still be lost.{" "}
      {status.outdated ? (
        "Convert them first."
      ) : (
        <>
          <a href={href("new", vm.name)}>Change the app</a> and apply its current settings to fix this.
        </>
      )}
    </Note>
  );
}

/** `closed` is set if the app is sealed and this device may not open it, and gives the reason. */
export function Overview({ vm, app, closed }: Props & { closed: string | undefined }) {
  const { own } = useMay();
  const open = own && !closed && vm.state === "running";
  const filled = (card: CardName) => {
    const part = app.status && partOf(app.status, card);
    return part && !isEmpty(part) ? part : undefined;
  };
  const [folders, versions, imports, other] = (["folder", "version", "import", "other"] as const).map(filled);
  const [scanners, scrub, exemptions] = [filled("scanner"), filled("scrub"), filled("exemption")];
  return (
    <>
      {app.status?.outdated && isShare(vm) && <Outdated vm={vm} />}
      {vm.app === FOLDERS_RECIPE && <Upgrade app={app} />}
      <div class="columns">
        <AddressCard vm={vm} app={app} />
        <DiskSpaceCard vm={vm} />
      </div>
      {own && closed && (
        <Note>
          {vm.name} is sealed, so you cannot manage its folders and logins from here. {closed}
        </Note>
      )}
      {open && <Asking app={app} />}
      <div class="columns">
        {folders && <Folders app={app} part={folders} />}
        <PeopleCard vm={vm} app={app} part={filled("login")} open={open} />
        {versions && <Versions vm={vm} app={app} part={versions} />}
        {imports && <ImportFiles vm={vm} app={app} part={imports} />}
        {scanners && <Scanners vm={vm} app={app} part={scanners} />}
        {scrub && <FileCheck app={app} part={scrub} />}
        {exemptions && <Exemptions app={app} part={exemptions} />}
      </div>
      {other && (
        <Card title={`More about ${displayName(vm)}`}>
          <Contents app={app} part={other} />
          {other.actions.length > 0 && (
            <div class="row">
              <Buttons app={app} actions={other.actions} />
            </div>
          )}
        </Card>
      )}
    </>
  );
}
