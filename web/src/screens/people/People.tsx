// The lists of people and teams, and each person's screen with their logins, folders and devices.
import { useEffect, useRef } from "preact/hooks";
import type { Person, Vm } from "../../api/schema.ts";
import { count } from "../../lib/format.ts";
import { displayName } from "../../lib/names.ts";
import { go, href, parseRoute } from "../../lib/route.ts";
import { usePool } from "../../store/live.ts";
import { useMay } from "../../store/session.ts";
import type { RowEntries } from "../../table/RowActions.tsx";
import { type Column, Table } from "../../table/Table.tsx";
import { Card, Empty, ErrorNote, Loading, Note, Page } from "../../ui/index.ts";
import { LoginsDialog } from "../app/Logins.tsx";
import { Asking } from "../app/Parts.tsx";
import { useApp } from "../app/useApp.ts";
import { Devices } from "../settings/Devices.tsx";
import { FOLDERS_RECIPE, isShare } from "../shared/apps.ts";
import { Opens } from "../shared/Opens.tsx";
import { OwnerOnly } from "../shared/OwnerOnly.tsx";
import { Links, Permissions, Uses } from "./Grants.tsx";
import { OfficePcs, PcProblems } from "./OfficePcs.tsx";
import { AddPerson, appsOf, PersonForm, RemovePerson } from "./PersonForm.tsx";
import { SuspendedLogins, Suspensions } from "./Suspended.tsx";
import { TeamScreen, Teams } from "./Teams.tsx";
import { usePeople } from "./usePeople.ts";

function PersonApp({ vm, person }: { vm: Vm; person: Person }) {
  const app = useApp(vm, true);
  const teams = person.teams.map(({ id }) => id).join();
  // Requesting the status also makes the guest apply the new teams at once.
  const shown = useRef(teams);
  useEffect(() => {
    if (shown.current !== teams) app.reload();
    shown.current = teams;
  }, [teams]);
  const home = app.status?.entries.find((entry) => entry.kind === "home" && entry.person === person.id);
  const dialog = (close: () => void) => <LoginsDialog title={`Login for ${person.name}`} app={app} person={person.id} onClose={close} />;
  const login = (
    <Opens small icon="lock" label={`Login and password for ${vm.name}`} dialog={dialog}>
      Login and password
    </Opens>
  );
  return (
    <Card
      title={isShare(vm) && vm.name !== FOLDERS_RECIPE ? `Folders in ${vm.name}` : displayName(vm)}
      actions={vm.state === "running" && login}
    >
      {vm.state !== "running" && <p class="muted">{vm.name} is not running.</p>}
      <Asking app={app} />
      <Suspensions app={app} person={person.id} />
      <Permissions app={app} grantee={person} />
      {home && (
        <p class="hint">
          {person.name} also has the personal folder <strong>{home.name}</strong>. Permission changes apply immediately and disconnect{" "}
          {person.name} for a moment.
        </p>
      )}
    </Card>
  );
}

function PersonScreen({ person, reload }: { person: Person; reload: () => void }) {
  const { own } = useMay();
  const { vms } = usePool();
  const change = (close: () => void) => <PersonForm person={person} onSaved={reload} onClose={close} />;
  const leave = () => {
    if (parseRoute(location.hash)[1] === person.id) go("people");
  };
  const remove = (close: () => void) => <RemovePerson person={person} onRemoved={leave} onClose={close} />;
  const actions = (
    <>
      <Opens label={`Change ${person.name}`} dialog={change}>
        Change
      </Opens>
      <Opens kind="quiet" icon="trash" label={`Remove ${person.name}`} dialog={remove}>
        Remove
      </Opens>
    </>
  );
  return (
    <Page
      title={person.name}
      back={["People", href("people")]}
      lead={<Uses vms={person.access} pcs={person.pcs} />}
      actions={own && actions}
    >
      {person.teams.length > 0 && (
        <p>
          Teams: <Links to={person.teams} />
        </p>
      )}
      {person.access.map(
        (vm) =>
          vm.problem && (
            <Note key={vm.id} tone="warn">
              Cannot reach {vm.name}: {vm.problem}.
            </Note>
          ),
      )}
      <PcProblems pcs={person.pcs} />
      <div class="columns">
        {own && appsOf(person.access, vms).map((vm) => <PersonApp key={vm.id} vm={vm} person={person} />)}
        <Devices person={person} />
      </div>
    </Page>
  );
}

const accessCell = (person: Person) => (
  <>
    <Uses vms={person.access} pcs={person.pcs} />
    {[...person.access, ...person.pcs].map(
      (vm) =>
        vm.problem && (
          <span key={vm.id} class="hint toned warn">
            Cannot reach {vm.name}
          </span>
        ),
    )}
  </>
);

const COLUMNS: Column<Person>[] = [
  { key: "name", title: "Name", sort: ({ name }) => name, cell: ({ id, name }) => <a href={href("people", id)}>{name}</a> },
  { key: "access", title: "Access", sort: ({ access, pcs }) => access.length + pcs.length, cell: accessCell },
  {
    key: "devices",
    title: "Devices",
    sort: ({ devices }) => devices.length,
    cell: ({ devices }) => devices.length > 0 && count(devices.length, "device"),
  },
];

function PeopleTable({ people, reload }: { people: Person[]; reload: () => void }) {
  const { own } = useMay();
  const actions = (person: Person): RowEntries => [
    { text: "Change", dialog: (close) => <PersonForm person={person} onSaved={reload} onClose={close} /> },
    { text: "Remove", danger: true, dialog: (close) => <RemovePerson person={person} onRemoved={reload} onClose={close} /> },
  ];

  return (
    <Card>
      <Table
        noun="person"
        plural="people"
        rows={people}
        id={({ id }) => id}
        name={({ name }) => name}
        text={(person) => [person, ...person.teams, ...person.access, ...person.pcs].map(({ name }) => name).join(" ")}
        columns={COLUMNS}
        filters={[{ key: "vm", title: "VM", values: ({ access }) => access.map(({ name }) => name) }]}
        actions={own ? actions : undefined}
        empty={
          <Empty icon="people" title="No people yet">
            Add everybody who works with you.
          </Empty>
        }
      />
    </Card>
  );
}

export function People({ route: [id] }: { route: string[] }) {
  const { data, error, reload } = usePeople();
  const { own } = useMay();
  const shares = usePool().vms.filter(isShare);
  const person = data?.people.find((one) => one.id === id);
  if (person) return <PersonScreen person={person} reload={reload} />;
  const team = data?.teams.find((one) => one.id === id);
  if (team) return <TeamScreen team={team} reload={reload} />;
  // With several shared-folder apps, none is preselected, because the extra ones often exist to restrict access.
  const proposed = shares.length === 1 ? shares : [];
  const add = <AddPerson vms={proposed} onChange={reload} />;
  return (
    <Page title="People" lead="Each person has their own login and can access only what you allow." actions={own && add}>
      <ErrorNote error={error} />
      {!data && !error && <Loading />}
      {own && shares.map((vm) => <SuspendedLogins key={vm.id} vm={vm} />)}
      {data && <PeopleTable people={data.people} reload={reload} />}
      {data && <Teams teams={data.teams} proposed={proposed} reload={reload} />}
      {data && <OfficePcs />}
      <OwnerOnly what="add, change or remove a person" />
    </Page>
  );
}
