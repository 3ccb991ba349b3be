// The list of people, and each person's screen with their logins, folders and devices.
import { useEffect, useState } from "preact/hooks";
import { toError } from "../../api/client.ts";
import type { Person, Vm } from "../../api/schema.ts";
import { count } from "../../lib/format.ts";
import { displayName } from "../../lib/names.ts";
import { go, href, parseRoute } from "../../lib/route.ts";
import { usePool } from "../../store/live.ts";
import { useMay } from "../../store/session.ts";
import type { RowEntries } from "../../table/RowActions.tsx";
import { type Column, Table } from "../../table/Table.tsx";
import { Card, Empty, ErrorNote, Loading, Note, Page, Select, toast } from "../../ui/index.ts";
import { LoginsDialog } from "../app/Logins.tsx";
import { Asking } from "../app/Parts.tsx";
import { type Access, accessOf, accessOptions, actionsOf, type Entry, SUSPENDED_HINT } from "../app/status.ts";
import { type App, useApp } from "../app/useApp.ts";
import { Devices } from "../settings/Devices.tsx";
import { FOLDERS_RECIPE, isShare } from "../shared/apps.ts";
import { Opens } from "../shared/Opens.tsx";
import { OwnerOnly } from "../shared/OwnerOnly.tsx";
import { AddPerson, appsOf, PersonForm, RemovePerson } from "./PersonForm.tsx";
import { SuspendedLogins, Suspensions } from "./Suspended.tsx";
import { usePeople } from "./usePeople.ts";

function Uses({ person }: { person: Person }) {
  const { vms } = usePool();
  const names = person.vms.map((given) => {
    const name = displayName(vms.find(({ id }) => id === given.id) ?? given);
    return given.operate ? `${name} (can start and stop it)` : name;
  });
  return <>{names.length > 0 ? `Has access to ${names.join(", ")}` : "Has no access yet"}</>;
}

/** A person's permission for one entry. A change is applied immediately, through the entry's action that has a "rights" field. */
function Permission({ app, entry, person }: { app: App; entry: Entry; person: Person }) {
  const [chosen, setChosen] = useState<Access>();
  const present = accessOf({ ...entry, overrides: {} }, person.id);
  useEffect(() => setChosen(undefined), [present]);
  const action = app.status && actionsOf(app.status, entry).find(({ fields }) => fields?.some(({ type }) => type === "rights"));
  const field = action?.fields?.find(({ type }) => type === "rights");
  if (!action || !field) return null;
  const give = (access: Access) => {
    setChosen(access);
    app
      .act(action.name, { name: entry.name, [field.name]: { [person.id]: access } })
      .then(
        () => toast(`Updated ${person.name}’s access to ${entry.name}.`),
        (thrown: unknown) => {
          setChosen(undefined);
          toast(toError(thrown));
        },
      )
      .finally(app.reload);
  };
  const { everyone = "none" } = entry;
  const hint =
    entry.overrides?.[person.id] === "none" ? SUSPENDED_HINT : everyone !== "none" && `Everyone has ${everyone} access to this folder.`;
  return <Select label={entry.name} hint={hint} value={chosen ?? present} options={accessOptions(everyone)} onChange={give} />;
}

function PersonApp({ vm, person }: { vm: Vm; person: Person }) {
  const app = useApp(vm, true);
  const entries = app.status?.entries ?? [];
  const home = entries.find((entry) => entry.kind === "home" && entry.person === person.id);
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
      {entries.length > 0 && (
        <div class="rights">
          {entries.map((entry) => (
            <Permission key={`${entry.kind} ${entry.name}`} app={app} entry={entry} person={person} />
          ))}
        </div>
      )}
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
    <Page title={person.name} back={["People", href("people")]} lead={<Uses person={person} />} actions={own && actions}>
      {person.vms.map(
        (vm) =>
          vm.problem && (
            <Note key={vm.id} tone="warn">
              Cannot reach {vm.name}: {vm.problem}.
            </Note>
          ),
      )}
      <div class="columns">
        {own && appsOf(person, vms).map((vm) => <PersonApp key={vm.id} vm={vm} person={person} />)}
        <Devices person={person} />
      </div>
    </Page>
  );
}

const accessCell = (person: Person) => (
  <>
    <Uses person={person} />
    {person.vms.map(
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
  { key: "access", title: "Access", sort: ({ vms }) => vms.length, cell: accessCell },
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
        text={({ name, vms }) => [name, ...vms.map((vm) => vm.name)].join(" ")}
        columns={COLUMNS}
        filters={[{ key: "vm", title: "VM", values: ({ vms }) => vms.map(({ name }) => name) }]}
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
  // With several shared-folder apps, none is preselected, because the extra ones often exist to restrict access.
  const add = <AddPerson vms={shares.length === 1 ? shares : []} onChange={reload} />;
  return (
    <Page title="People" lead="Each person has their own login and can access only what you allow." actions={own && add}>
      <ErrorNote error={error} />
      {!data && !error && <Loading />}
      {own && shares.map((vm) => <SuspendedLogins key={vm.id} vm={vm} />)}
      {data && <PeopleTable people={data.people} reload={reload} />}
      <OwnerOnly what="add, change or remove a person" />
    </Page>
  );
}
