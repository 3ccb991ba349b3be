import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { command, path, request } from "../../api/client";
import type { Loaded } from "../../store/hooks";
import { usePool } from "../../store/live";
import { useMay } from "../../store/session";
import { Card, ErrorNote, FormDialog, Note, Select, TextField, toast } from "../../ui";
import { Opens } from "../shared/Opens";

export interface Person {
  id: string;
  name: string;
  vms: { id: string; name: string; operate: boolean; problem?: string }[];
  devices: string[];
}

type Access = "none" | "use" | "operate";
const ACCESS = [["none", "No access"], ["use", "Use"], ["operate", "Use and operate"]] as const;

function Edit({ person, onSaved, onClose }: { person?: Person; onSaved: () => void; onClose: () => void }) {
  const had = person?.vms ?? [];
  const [name, setName] = useState(person?.name ?? "");
  const [access, setAccess] = useState<Record<string, Access>>(Object.fromEntries(had.map((vm) => [vm.id, vm.operate ? "operate" : "use"])));
  const { vms } = usePool();
  // A VM in the trash stays hers, so it stays in the form.
  const offered = [...vms, ...had.filter(({ id }) => !vms.some((vm) => vm.id === id))];
  const having = (wanted: Access) => offered.map(({ id }) => id).filter((id) => access[id] === wanted);
  const save = async () => {
    await request("POST", person ? path`/v1/people/${person.id}` : "/v1/people", { name: name.trim(), vms: having("use"), operate: having("operate") });
    onSaved();
  };
  return (
    <FormDialog title={person ? `Change ${person.name}` : "Add a person"} action={person ? "Save" : "Add the person"} onClose={onClose} onSubmit={save}>
      <TextField label="Name" required value={name} onInput={setName} />
      {offered.map((vm) => <Select<Access> key={vm.id} label={vm.name} value={access[vm.id] ?? "none"} options={ACCESS} onChange={(value) => setAccess({ ...access, [vm.id]: value })} />)}
      {having("operate").length > 0 && <Note>Who operates a VM can start and stop it, and has its consoles.</Note>}
    </FormDialog>
  );
}

function Row({ person, reload, addDevice }: { person: Person; reload: () => void; addDevice: ComponentChildren }) {
  const vms = person.vms.map((vm) => (vm.operate ? `${vm.name} (operates)` : vm.name)).join(", ");
  // Without the admin key's machine she is removed too, but the entries of her devices stay.
  const removeHer = () => command("person-remove", { id: person.id }).catch(async (thrown: unknown) => {
    if ((await request<{ people: Person[] }>("GET", "/v1/people")).people.some(({ id }) => id === person.id)) throw thrown;
    toast(`${person.name} is removed, and reaches nothing. The devices can be taken off the list when the machine with the admin key runs.`);
  }).finally(reload);
  const remove = (close: () => void) => (
    <FormDialog title={`Remove ${person.name}`} action="Remove" danger onClose={close} onSubmit={removeHer}>
      <p>All connections of this person end at once, and the devices never work again. The VMs stay as they are.</p>
    </FormDialog>
  );
  return (
    <li>
      <div>
        <strong>{person.name}</strong>
        <span class="hint">{vms || "No VM"} · {person.devices.join(", ") || "no device yet"}</span>
        {person.vms.map((vm) => vm.problem && <span key={vm.id} class="hint">Does not reach {vm.name}: {vm.problem}.</span>)}
      </div>
      {useMay().own && (
        <div class="row">
          {addDevice}
          <Opens small label={`Change ${person.name}`} dialog={(close) => <Edit person={person} onSaved={reload} onClose={close} />}>Change</Opens>
          <Opens small kind="quiet" icon="trash" label={`Remove ${person.name}`} dialog={remove} />
        </div>
      )}
    </li>
  );
}

export function People({ list: { data, error, reload }, addDevice }: { list: Loaded<{ people: Person[] }>; addDevice: (person: Person) => ComponentChildren }) {
  const people = data?.people ?? [];
  const add = <Opens small icon="plus" dialog={(close) => <Edit onSaved={reload} onClose={close} />}>Add a person</Opens>;
  return (
    <Card title="People" actions={useMay().own && add}>
      <ErrorNote error={error} />
      {data?.people.length === 0 && <p class="muted">The phone and PC of a person reach only the VMs that you choose.</p>}
      {people.length > 0 && <ul class="rows">{people.map((person) => <Row key={person.id} person={person} reload={reload} addDevice={addDevice(person)} />)}</ul>}
    </Card>
  );
}
