// The dialogs that add, change and remove a person.
import { useState } from "preact/hooks";
import { command, path, request } from "../../api/client.ts";
import type { Answer, Person, Vm } from "../../api/schema.ts";
import { list } from "../../lib/format.ts";
import { displayName } from "../../lib/names.ts";
import { href } from "../../lib/route.ts";
import { usePool } from "../../store/live.ts";
import { Button, Dialog, FormDialog, LinkButton, Note, TextField, toast } from "../../ui/index.ts";
import { AppAddress } from "../app/AppAddress.tsx";
import { Logins } from "../app/Logins.tsx";
import { publishedShare } from "../app/office.ts";
import { useApp } from "../app/useApp.ts";
import { Opens } from "../shared/Opens.tsx";
import { usePorts } from "../vm/Address.tsx";
import { type Access, accessChanges, accessTo } from "./access.ts";
import { VmAccess } from "./VmAccess.tsx";

export const appsOf = (person: Person, vms: readonly Vm[]): Vm[] => vms.filter((vm) => vm.app && person.vms.some(({ id }) => id === vm.id));

interface FormProps {
  /** A new person has no id. */
  person: Pick<Person, "name" | "vms"> & { id?: string };
  onSaved: (person: Person) => void;
  onClose: () => void;
}

export function PersonForm({ person, onSaved, onClose }: FormProps) {
  const [opened] = useState(person);
  const [name, setName] = useState(person.name);
  const [access, setAccess] = useState(accessTo(person.vms));
  const { vms } = usePool();
  // The person keeps access to a VM that is in the trash, so the form still lists it.
  const offered = [
    ...vms.map((vm) => ({ ...vm, name: displayName(vm) })),
    ...person.vms.filter(({ id }) => !vms.some((vm) => vm.id === id)),
  ];
  const having = (wanted: Access[string]) => offered.map(({ id }) => id).filter((id) => access[id] === wanted);
  const changes = accessChanges(person.id ? accessTo(opened.vms) : {}, access);
  const namesOf = (ids: string[]) => list(offered.filter(({ id }) => ids.includes(id)).map((vm) => vm.name));
  const save = async () => {
    const body = person.id
      ? { ...changes, name: name.trim() === opened.name ? undefined : name.trim() }
      : { name: name.trim(), vms: having("use"), operate: having("operate") };
    onSaved((await request<Answer<"person_add">>("POST", person.id ? path`/v1/people/${person.id}` : "/v1/people", body)).person);
  };
  const [title, action] = person.id ? [`Change ${person.name}`, "Save"] : ["Add a person", "Add the person"];
  return (
    <FormDialog title={title} action={action} onClose={onClose} onSubmit={save}>
      <TextField label="Name" required value={name} onInput={setName} />
      <VmAccess vms={offered} access={access} onChange={setAccess} />
      {having("operate").length > 0 && <Note>Anyone who can start and stop a VM can also use its screen and serial console.</Note>}
      {changes.remove_vms.length > 0 && (
        <Note tone="warn">
          {person.name} will no longer be able to use {namesOf(changes.remove_vms)}.
        </Note>
      )}
      {changes.remove_operate.length > 0 && (
        <Note tone="warn">
          {person.name} will no longer be able to start and stop {namesOf(changes.remove_operate)}.
        </Note>
      )}
    </FormDialog>
  );
}

function FirstLogin({ vm, person }: { vm: Vm; person: Person }) {
  const app = useApp(vm, true);
  const { ports } = usePorts(vm);
  return (
    <section class="stack">
      <h3>{vm.name}</h3>
      {vm.state === "running" ? <Logins app={app} person={person.id} /> : <p>The login will be created when {vm.name} is running again.</p>}
      <AppAddress vm={vm} published={publishedShare(vm, ports)} facts={app.status?.facts} />
    </section>
  );
}

/** A button that opens the form for a new person, and then shows their logins. `vms` are preselected in the form. */
export function AddPerson({ vms, small, onChange }: { vms: Vm[]; small?: boolean; onChange: () => void }) {
  const [added, setAdded] = useState<Person>();
  const pool = usePool();
  const proposed = { name: "", vms: vms.map(({ id, name }) => ({ id, name, operate: false })) };
  const show = (person?: Person) => {
    setAdded(person && appsOf(person, pool.vms).length > 0 ? person : undefined);
    onChange();
  };
  const form = (close: () => void) => <PersonForm person={proposed} onSaved={show} onClose={close} />;
  return (
    <>
      <Opens small={small} kind={small ? "plain" : "primary"} icon="plus" dialog={form}>
        Add a person
      </Opens>
      {added && (
        <Dialog title={`Give this to ${added.name}`} onClose={() => show()}>
          {appsOf(added, pool.vms).map((vm) => (
            <FirstLogin key={vm.id} vm={vm} person={added} />
          ))}
          <footer>
            <LinkButton href={href("people", added.id)}>Folders and devices</LinkButton>
            <Button kind="primary" onClick={() => show()}>
              Done
            </Button>
          </footer>
        </Dialog>
      )}
    </>
  );
}

export function RemovePerson({ person, onRemoved, onClose }: { person: Person; onRemoved: () => void; onClose: () => void }) {
  // If the machine with the admin key is offline, the command fails. The person is still removed, but their devices stay listed.
  const remove = () =>
    command("person-remove", { id: person.id })
      .catch(async (thrown: unknown) => {
        if ((await request<Answer<"people">>("GET", "/v1/people")).people.some(({ id }) => id === person.id)) throw thrown;
        toast(
          `${person.name} has been removed. Their devices no longer have access, and you can remove them from the list once the machine with the admin key is online.`,
        );
      })
      .then(onRemoved);
  return (
    <FormDialog title={`Remove ${person.name}`} action="Remove" danger onClose={onClose} onSubmit={remove}>
      <p>
        This person’s devices lose access immediately, and their logins stop working within a minute. No files are deleted at this point.
      </p>
    </FormDialog>
  );
}
