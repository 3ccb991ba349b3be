import { path, request } from "../../api/client.ts";
import type { Answer, Sealing as State, Upgrade } from "../../api/schema.ts";
import { list } from "../../lib/format.ts";
import { runsVms } from "../../lib/states.ts";
import { useGet } from "../../store/hooks.ts";
import { usePool } from "../../store/live.ts";
import { useMay } from "../../store/session.ts";
import { Badge, Card, ErrorNote, FormDialog, Note, Prose } from "../../ui/index.ts";
import { Opens } from "../shared/Opens.tsx";
import { canAccept, deviceRows, isPinned, releaseRows, sealState } from "../shared/sealing.ts";
import { useSealing } from "../shared/useSealing.ts";

interface Part {
  state: State;
  may: boolean;
  onChange: () => void;
}

interface ChangeProps {
  verb: string;
  subject: string;
  /** The path under /v1/sealing/. */
  target: string;
  removes?: boolean;
  onChange: () => void;
  children: string;
}

/** A button that changes what the sealed machines trust, after a dialog that explains the consequences. */
function Change({ verb, subject, target, removes, onChange, children }: ChangeProps) {
  const send = () => request(removes ? "DELETE" : "POST", `/v1/sealing/${target}`).then(onChange);
  const dialog = (close: () => void) => (
    <FormDialog title={`${verb} ${subject}?`} action={verb} danger={removes} onSubmit={send} onClose={close}>
      <p>{children}</p>
    </FormDialog>
  );
  return (
    <Opens small label={`${verb} ${subject}`} dialog={dialog}>
      {verb}
    </Opens>
  );
}

function MachineRow({ machine, may, onChange }: Omit<Part, "state"> & { machine: State["machines"][number] }) {
  const { tone, word, text } = sealState(machine);
  const self = usePool().status?.id === machine.id;
  return (
    <li>
      <div>
        <strong>{machine.name}</strong>
        {text && (
          <span class="hint">
            <Prose text={text} advice={machine} />
          </span>
        )}
      </div>
      <Badge tone={tone} word={word} />
      {may && canAccept(machine) && (
        <Change verb="Accept" subject={`the firmware of ${machine.name}`} target={path`machines/${machine.id}/accept`} onChange={onChange}>
          Only accept if you updated the firmware or changed an expansion card or dock yourself. Firmware that has been tampered with can
          read the machine’s sealed VMs.
        </Change>
      )}
      {may && machine.pinned && !self && (
        <Change verb="Remove" subject={`the seal of ${machine.name}`} target={path`machines/${machine.id}`} removes onChange={onChange}>
          The machine stays in the pool but can no longer start sealed VMs, so move them elsewhere first. To seal the machine again, enter
          the recovery phrase on its screen.
        </Change>
      )}
    </li>
  );
}

function Releases({ state, may, onChange }: Part) {
  const upgrade = useGet<Upgrade>("/v1/upgrade", [state]).data;
  return (
    <Card title="Releases for sealed machines">
      <ul class="rows">
        {releaseRows(state, upgrade).map(({ sha256, nodes, approved }) => {
          const change = { subject: `the release ${sha256.slice(0, 16)}`, target: path`releases/${sha256}`, onChange };
          return (
            <li key={sha256}>
              <div>
                <code>{sha256.slice(0, 16)}</code>
                <span class="hint">{nodes.length > 0 ? `Runs on ${list(nodes)}` : "Not running on any sealed machine"}</span>
              </div>
              {!approved && <Badge tone="warn" word="Not approved" />}
              {may && approved && (
                <Change verb="Withdraw" removes {...change}>
                  Any machine that boots this release will no longer be sealed and will not receive keys for sealed VMs.
                </Change>
              )}
              {may && !approved && (
                <Change
                  verb="Approve"
                  {...change}
                >{`This release will be able to read all sealed VMs, so only approve it if you know who built it. Its SHA-256 must begin with ${sha256.replace(/.{16}/g, "$& ")}`}</Change>
              )}
            </li>
          );
        })}
      </ul>
    </Card>
  );
}

function Devices({ state, may, onChange }: Part) {
  const all = useGet<Answer<"devices">>(may ? "/v1/devices" : null, [state]).data?.devices ?? [];
  return (
    <Card title="Trusted devices">
      <p class="hint">
        Only trusted devices can open sealed VMs. To add one, use an existing trusted device or a sealed machine’s screen, and give the new
        device Owner access. Trusted devices cannot use the VPN.
      </p>
      <ul class="rows">
        {deviceRows(state, all).map(({ id, name, trusted }) => {
          const change = { subject: name, target: path`devices/${trusted ? id : name}`, onChange };
          return (
            <li key={id}>
              <div>
                <strong>{name}</strong>
              </div>
              <Badge tone={trusted ? "good" : "quiet"} word={trusted ? "Trusted" : "Not trusted"} />
              {may && trusted && (
                <Change verb="Stop trusting" removes {...change}>
                  This device will no longer be able to open sealed VMs. If it is your last trusted device, you will need to enter the
                  recovery phrase on a sealed machine’s screen to trust another.
                </Change>
              )}
              {may && !trusted && (
                <Change verb="Trust" {...change}>
                  Anyone who can unlock this device will be able to read all sealed VMs. Only trust a device that you added yourself.
                </Change>
              )}
            </li>
          );
        })}
      </ul>
    </Card>
  );
}

/** If no machine has been sealed, the card is collapsed. */
export function Sealing() {
  const { machines } = usePool();
  const { data, error, reload, closed } = useSealing();
  const part = { may: useMay().own && data?.authority === true, onChange: reload };
  const about = (
    <p class="hint">
      A sealed machine uses its TPM security chip to prove that it is running PPN OS, which nobody can log in to. Only sealed machines
      receive the keys to sealed VMs.
    </p>
  );
  const all = data?.machines ?? machines.flatMap(({ id, name, sealing }) => (sealing ? [{ id, name, ...sealing }] : []));
  const listed = all.filter(({ id }) => machines.every((machine) => machine.id !== id || runsVms(machine)));
  const rows = (
    <ul class="rows">
      {listed
        .sort((a, b) => a.name.localeCompare(b.name))
        .map((machine) => (
          <MachineRow key={machine.id} machine={machine} {...part} />
        ))}
    </ul>
  );
  if (!machines.some(isPinned))
    return (
      <details class="card">
        <summary>Sealed machines</summary>
        <div class="stack">
          {about}
          {rows}
        </div>
      </details>
    );
  return (
    <>
      <Card title="Sealed machines">
        {about}
        <ErrorNote error={error} />
        {data && (
          <Note tone={closed ? "quiet" : "good"}>
            {closed
              ? `You cannot open sealed VMs or change these lists here. ${closed}`
              : "This device can open sealed VMs and change these lists."}
          </Note>
        )}
        {rows}
      </Card>
      {data && <Releases state={data} {...part} />}
      {data && <Devices state={data} {...part} />}
    </>
  );
}
