import { useState } from "preact/hooks";
import { request } from "../../api/client.ts";
import type { Encryption as State } from "../../api/schema.ts";
import { count, list } from "../../lib/format.ts";
import { runsVms } from "../../lib/states.ts";
import { usePool } from "../../store/live.ts";
import { useMay } from "../../store/session.ts";
import { Badge, Button, Card, Checkbox, Empty, ErrorNote, Facts, FormDialog, Loading, Note, Prose } from "../../ui/index.ts";
import { UnlockDialog } from "../machines/UnlockDialog.tsx";
import { opening } from "../shared/encryption.ts";
import { Opens } from "../shared/Opens.tsx";
import { OwnerOnly } from "../shared/OwnerOnly.tsx";
import { useEncryption } from "../shared/useEncryption.ts";
import { NewPhrase } from "./NewPhrase.tsx";
import { Sealing } from "./Sealing.tsx";

function Row({ node }: { node: State["nodes"][number] }) {
  const machine = usePool().machines.find(({ id }) => id === node.id);
  const { tone, word, text } = opening(node, machine && runsVms(machine));
  const unlocks = useMay().own && node.opens === "away" && !node.self;
  return (
    <li>
      <div>
        <strong>{node.name}</strong>
        <span class="hint">
          <Prose text={text} />
        </span>
      </div>
      <Badge tone={tone} word={word} />
      {unlocks && (
        <Opens small label={`Unlock ${node.name}`} dialog={(close) => <UnlockDialog node={node.name} onClose={close} />}>
          Unlock
        </Opens>
      )}
    </li>
  );
}

function HelpersDialog({ state, onChange, onClose }: { state: State; onChange: () => void; onClose: () => void }) {
  const names = state.nodes.map(({ name }) => name);
  const [helpers, setHelpers] = useState(state.helpers.filter((name) => names.includes(name)));
  const choose = (name: string, chosen: boolean) => setHelpers([...helpers.filter((other) => other !== name), ...(chosen ? [name] : [])]);
  return (
    <FormDialog
      title="Choose the helpers"
      action="Save"
      onSubmit={() => request("POST", "/v1/encryption", { helpers }).then(onChange)}
      onClose={onClose}
    >
      <p>
        After a reboot, a machine needs to reach one of these helpers to unlock its encrypted VMs. If you select none, any other machine can
        act as a helper.
      </p>
      {names.map((name) => (
        <Checkbox key={name} label={name} checked={helpers.includes(name)} onChange={(chosen) => choose(name, chosen)} />
      ))}
    </FormDialog>
  );
}

function On({ state, onChange }: { state: State; onChange: () => void }) {
  const flip = () => request("POST", "/v1/encryption", { default: !state.default }).then(onChange);
  const { own } = useMay();
  const unencrypted = state.awaits_swap ? "Not encrypted while a machine has unencrypted swap" : "Not encrypted by default";
  const button = own && (
    <Button small onClick={flip}>
      {state.default ? "Stop encrypting new VMs" : "Encrypt new VMs"}
    </Button>
  );
  return (
    <>
      <Card title="Encryption" actions={button}>
        <Facts
          rows={[
            ["New VMs", state.default ? "Encrypted by default" : unencrypted],
            ["Encrypted", `${state.encrypted_vms} of ${count(state.encrypted_vms + state.plain_vms, "VM")}`],
            ["Helpers", state.helpers.length > 0 ? `Only ${list(state.helpers)}` : "Any other machine in the pool"],
          ]}
        />
        {state.next_key_id && (
          <Note tone="warn">
            The switch to a new recovery phrase is not complete, so keep both phrases. On a sealed machine’s screen, press p, then r, and
            enter the new phrase.
          </Note>
        )}
        <p class="hint">
          Helpers are machines that help unlock encrypted VMs after a reboot. Choose a helper in another building to stay protected if all
          the machines in your office are stolen together.
        </p>
        {own && (
          <div class="row">
            <Opens small dialog={(close) => <HelpersDialog state={state} onChange={onChange} onClose={close} />}>
              Choose the helpers
            </Opens>
            <Opens small dialog={(close) => <NewPhrase onClose={close} />}>
              New recovery phrase
            </Opens>
          </div>
        )}
        <OwnerOnly what="change these settings or unlock a machine" />
      </Card>
      <Card title="Encrypted VMs after a reboot">
        <ul class="rows">
          {state.nodes.map((node) => (
            <Row key={node.id} node={node} />
          ))}
        </ul>
      </Card>
      <Sealing />
    </>
  );
}

export function Encryption() {
  const { data, error, reload } = useEncryption();
  if (data?.on)
    return (
      <div class="stack">
        <ErrorNote error={error} />
        <On state={data} onChange={reload} />
      </div>
    );
  return (
    <Card title="Encryption">
      <ErrorNote error={error} />
      {!data && !error && <Loading />}
      {data && (
        <Empty icon="lock" title="Anyone who steals a machine can read its VMs">
          The encryption key is derived from your recovery phrase, which you should never enter in a browser. Turn on encryption at one of
          your own machines: press p, then e, on PPN OS, or run <code>ppn encryption on</code> on Debian. After that, you can manage
          encryption here.
        </Empty>
      )}
    </Card>
  );
}
