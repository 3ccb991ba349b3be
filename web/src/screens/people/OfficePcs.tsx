// The list of office PCs, the dialogs that add, change and remove one, and the PCs of a person or a team.
import { path, request } from "../../api/client.ts";
import type { Answer, GrantedPc, Pc } from "../../api/schema.ts";
import { list } from "../../lib/format.ts";
import { type Loaded, useGet, useTick } from "../../store/hooks.ts";
import { useMay } from "../../store/session.ts";
import { Badge, Card, Checkbox, ErrorNote, FormDialog, Note, TextField } from "../../ui/index.ts";
import { useForm } from "../shared/hooks.ts";
import { Opens } from "../shared/Opens.tsx";
import { parsePorts, pcState, portsText, REMOTE_DESKTOP } from "./pcs.ts";
import { usePeople } from "./usePeople.ts";

const POLL_MS = 5000;

export const usePcs = (): Loaded<Answer<"pcs">> => useGet("/v1/pcs", [useTick(POLL_MS)]);

interface DialogProps {
  onChange: () => void;
  onClose: () => void;
}

function PcForm({ pc, onChange, onClose }: DialogProps & { pc?: Pc }) {
  const before = { name: pc?.name ?? "", address: pc?.address ?? "", ports: (pc?.ports ?? [REMOTE_DESKTOP]).join(", ") };
  const { form, set, bind } = useForm({ ...before, replaced: false });
  // An address makes the pool trust whichever device has it now, so it is sent only on purpose.
  const changed = (key: keyof typeof before) => !pc || form[key].trim() !== before[key];
  const save = async () => {
    const ports = parsePorts(form.ports);
    if (!ports) throw new Error("Enter the ports as numbers from 1 to 65535, with commas between them.");
    await request("POST", pc ? path`/v1/pcs/${pc.id}` : "/v1/pcs", {
      name: changed("name") ? form.name.trim().toLowerCase() : undefined,
      address: changed("address") || form.replaced ? form.address.trim() : undefined,
      ports: changed("ports") ? ports : undefined,
    });
    onChange();
  };
  const [title, action] = pc ? [`Change ${pc.name}`, "Save"] : ["Add an office PC", "Add the PC"];
  return (
    <FormDialog title={title} action={action} onClose={onClose} onSubmit={save}>
      <TextField label="Name" required hint="People connect to this name with .ppn added, such as anna-pc.ppn." {...bind("name")} />
      <TextField
        label="Address in the office"
        required
        hint="Such as 192.168.1.50. Switch the PC on first, and reserve its address in your router."
        {...bind("address")}
      />
      {pc && <Checkbox label="A new PC has this address" checked={form.replaced} onChange={set("replaced")} />}
      <TextField label="Ports" required hint={`Remote Desktop uses ${REMOTE_DESKTOP}. All other ports stay closed.`} {...bind("ports")} />
    </FormDialog>
  );
}

function RemovePc({ pc, onChange, onClose }: DialogProps & { pc: Pc }) {
  const remove = () => request("DELETE", path`/v1/pcs/${pc.id}`).then(onChange);
  return (
    <FormDialog title={`Remove ${pc.name}`} action="Remove" danger onClose={onClose} onSubmit={remove}>
      <p>Nobody can reach this PC from home any more, and open connections are closed. Nothing changes on the PC itself.</p>
    </FormDialog>
  );
}

function Row({ pc, users, onChange }: { pc: Pc; users?: string[]; onChange: () => void }) {
  return (
    <li>
      <div>
        <strong>{pc.name}.ppn</strong> <Badge {...pcState(pc)} />
        <span class="hint">
          Address: {pc.address}. Ports: {portsText(pc.ports)}.
        </span>
        {users && (
          <span class="hint">{users.length > 0 ? `Open to ${list(users)}.` : "Nobody has access yet. Change a person or a team."}</span>
        )}
        {pc.problem && <span class="hint toned warn">Nobody can reach it, because {pc.problem}.</span>}
      </div>
      {useMay().own && (
        <div class="row">
          <Opens small label={`Change ${pc.name}`} dialog={(close) => <PcForm pc={pc} onChange={onChange} onClose={close} />}>
            Change
          </Opens>
          <Opens
            small
            kind="quiet"
            icon="trash"
            label={`Remove ${pc.name}`}
            dialog={(close) => <RemovePc pc={pc} onChange={onChange} onClose={close} />}
          >
            Remove
          </Opens>
        </div>
      )}
    </li>
  );
}

export function OfficePcs() {
  const { data, error, reload } = usePcs();
  const people = usePeople().data?.people;
  const usersOf = (pc: Pc) => people?.filter(({ pcs }) => pcs.some(({ id }) => id === pc.id)).map(({ name }) => name);
  const add = (
    <Opens small icon="plus" dialog={(close) => <PcForm onChange={reload} onClose={close} />}>
      Add an office PC
    </Opens>
  );
  return (
    <Card title="Office PCs" actions={useMay().own && add}>
      <ErrorNote error={error} />
      {data?.pcs.length === 0 && <p class="muted">Add a PC, and people can use it from home with Remote Desktop.</p>}
      {data && data.pcs.length > 0 && (
        <ul class="rows">
          {data.pcs.map((pc) => (
            <Row key={pc.id} pc={pc} users={usersOf(pc)} onChange={reload} />
          ))}
        </ul>
      )}
    </Card>
  );
}

interface ChoiceProps {
  chosen: string[];
  onChange: (chosen: string[]) => void;
}

/** Chooses the PCs that a person or a team may reach. */
export function PcAccess({ pcs, chosen, onChange }: ChoiceProps & { pcs: Pc[] }) {
  if (pcs.length === 0) return null;
  return (
    <fieldset class="vm-access stack">
      <legend>Office PCs</legend>
      {pcs.map(({ id, name }) => (
        <Checkbox
          key={id}
          label={name}
          checked={chosen.includes(id)}
          onChange={(on) => onChange(on ? [...chosen, id] : chosen.filter((other) => other !== id))}
        />
      ))}
    </fieldset>
  );
}

export function PcProblems({ pcs }: { pcs: GrantedPc[] }) {
  return (
    <>
      {pcs.map(
        (pc) =>
          pc.problem && (
            <Note key={pc.id} tone="warn">
              Cannot reach {pc.name}: {pc.problem}.
            </Note>
          ),
      )}
    </>
  );
}
