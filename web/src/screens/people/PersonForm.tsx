// The dialogs that add, change and remove a person. The form also serves a team.
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { command, path, request } from "../../api/client.ts";
import type { Answer, Person, Team, Vm } from "../../api/schema.ts";
import { list } from "../../lib/format.ts";
import { displayName } from "../../lib/names.ts";
import { href } from "../../lib/route.ts";
import { usePool } from "../../store/live.ts";
import { Button, Checkbox, Dialog, FormDialog, LinkButton, Note, TextField, toast } from "../../ui/index.ts";
import { AppAddress } from "../app/AppAddress.tsx";
import { Logins } from "../app/Logins.tsx";
import { publishedShare } from "../app/office.ts";
import { useApp } from "../app/useApp.ts";
import { Opens } from "../shared/Opens.tsx";
import { usePorts } from "../vm/Address.tsx";
import { type Access, accessChanges, accessTo, pcChanges, teamChanges, throughTeams } from "./access.ts";
import { PcAccess, usePcs } from "./OfficePcs.tsx";
import { usePeople } from "./usePeople.ts";
import { VmAccess } from "./VmAccess.tsx";

export const appsOf = (given: Team["vms"], vms: readonly Vm[]): Vm[] => vms.filter((vm) => vm.app && given.some(({ id }) => id === vm.id));

/** A new person or team has no id. */
type Draft = Pick<Team, "name" | "vms" | "pcs"> & { id?: string };

interface AccessFormProps {
  noun: "person" | "team";
  draft: Draft;
  /** The teams that the person is in after this change. */
  teams?: Team[];
  children?: ComponentChildren;
  onSave: (body: object) => Promise<void>;
  onClose: () => void;
}

export function AccessForm({ noun, draft, teams = [], children, onSave, onClose }: AccessFormProps) {
  const [opened] = useState(draft);
  const [name, setName] = useState(draft.name);
  const [access, setAccess] = useState(accessTo(draft.vms));
  const ownPcs = opened.pcs.filter(({ direct }) => direct).map(({ id }) => id);
  const [chosenPcs, setChosenPcs] = useState(ownPcs);
  const pcs = usePcs().data?.pcs ?? [];
  const { vms } = usePool();
  // Access to a VM that is in the trash is kept, so the form still lists it.
  const offered = [
    ...vms.map((vm) => ({ ...vm, name: displayName(vm) })),
    ...draft.vms.filter(({ id }) => !vms.some((vm) => vm.id === id)),
  ];
  const having = (wanted: Access[string]) => offered.map(({ id }) => id).filter((id) => access[id] === wanted);
  const changes = accessChanges(draft.id ? accessTo(opened.vms) : {}, access);
  const changedPcs = pcChanges(ownPcs, chosenPcs);
  const removed = [...changes.remove_vms, ...changedPcs.remove_pcs];
  const namesOf = (ids: string[]) => list([...offered, ...opened.pcs].filter(({ id }) => ids.includes(id)).map((vm) => vm.name));
  const inherited = teams.flatMap((team) => team.vms);
  const hasAny = (team: Team, ids: string[]) => [...team.vms, ...team.pcs].some(({ id }) => ids.includes(id));
  const lost = removed.filter((id) => !teams.some((team) => hasAny(team, [id])));
  const lowered = changes.remove_operate.filter((id) => !inherited.some((vm) => vm.id === id && vm.operate));
  const kept = [...removed, ...changes.remove_operate].filter((id) => !lost.includes(id) && !lowered.includes(id));
  const keeping = teams.filter((team) => hasAny(team, kept)).map((team) => team.name);
  const save = () =>
    onSave(
      draft.id
        ? { ...changes, ...changedPcs, name: name.trim() === opened.name ? undefined : name.trim() }
        : { name: name.trim(), vms: having("use"), operate: having("operate"), add_pcs: chosenPcs },
    );
  const [title, action] = draft.id ? [`Change ${draft.name}`, "Save"] : [`Add a ${noun}`, `Add the ${noun}`];
  const legend = teams.length > 0 ? "What else this person can use" : `What this ${noun} can use`;
  return (
    <FormDialog title={title} action={action} onClose={onClose} onSubmit={save}>
      <TextField label="Name" required value={name} onInput={setName} />
      {children}
      <VmAccess legend={legend} vms={offered} access={access} onChange={setAccess} />
      {having("operate").length > 0 && <Note>Anyone who can start and stop a VM can also use its screen and serial console.</Note>}
      <PcAccess pcs={pcs} chosen={chosenPcs} onChange={setChosenPcs} />
      {lost.length > 0 && (
        <Note tone="warn">
          {draft.name} will no longer be able to use {namesOf(lost)}.
        </Note>
      )}
      {lowered.length > 0 && (
        <Note tone="warn">
          {draft.name} will no longer be able to start and stop {namesOf(lowered)}.
        </Note>
      )}
      {kept.length > 0 && (
        <Note tone="warn">
          {draft.name} will still have {namesOf(kept)} {throughTeams(keeping)}.
        </Note>
      )}
    </FormDialog>
  );
}

interface FormProps {
  person: Draft & Pick<Person, "teams">;
  onSaved: (person: Person) => void;
  onClose: () => void;
}

export function PersonForm({ person, onSaved, onClose }: FormProps) {
  const teams = usePeople().data?.teams ?? [];
  const [before] = useState(person.teams.map(({ id }) => id));
  const [chosen, setChosen] = useState(before);
  const changes = teamChanges(before, chosen);
  const left = teams.filter(({ id }) => changes.remove_teams.includes(id)).map(({ name }) => name);
  const save = async (body: object) => {
    const url = person.id ? path`/v1/people/${person.id}` : "/v1/people";
    onSaved((await request<Answer<"person_add">>("POST", url, { ...body, ...changes })).person);
  };
  return (
    <AccessForm noun="person" draft={person} teams={teams.filter(({ id }) => chosen.includes(id))} onSave={save} onClose={onClose}>
      {teams.length > 0 && (
        <fieldset class="vm-access stack">
          <legend>Teams</legend>
          {teams.map(({ id, name, vms, pcs }) => (
            <Checkbox
              key={id}
              label={name}
              hint={vms.length + pcs.length > 0 && `Has access to ${list([...vms, ...pcs].map((one) => one.name))}`}
              checked={chosen.includes(id)}
              onChange={(on) => setChosen(on ? [...chosen, id] : chosen.filter((other) => other !== id))}
            />
          ))}
        </fieldset>
      )}
      {left.length > 0 && (
        <Note tone="warn">
          {person.name} will no longer have access {throughTeams(left)}.
        </Note>
      )}
    </AccessForm>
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
  const proposed = { name: "", teams: [], pcs: [], vms: vms.map(({ id, name }) => ({ id, name, operate: false })) };
  const show = (person?: Person) => {
    setAdded(person && appsOf(person.access, pool.vms).length > 0 ? person : undefined);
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
          {appsOf(added.access, pool.vms).map((vm) => (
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
