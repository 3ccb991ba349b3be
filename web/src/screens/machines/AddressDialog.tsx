// SPDX-License-Identifier: ISC
import { useState } from "preact/hooks";
import { path, request } from "../../api/client.ts";
import type { PublicAddress } from "../../api/schema.ts";
import { useGet } from "../../store/hooks.ts";
import { useMay } from "../../store/session.ts";
import { Badge, Button, Checkbox, Dialog, ErrorNote, FormDialog, Loading, Note, TextField, toast } from "../../ui/index.ts";
import { useForm } from "../shared/hooks.ts";

const PURPOSES: Partial<Record<string, string>> = {
  mesh: "Traffic to this machine",
  relay: "Relay requests and remote access",
  mailboxes: "Relayed traffic",
  join: "Joining the pool",
  fallback: "Networks that block UDP",
};

function Ports({ test }: { test: PublicAddress }) {
  if (test.address === "") return <p>{test.node} has no public address. Only relays and servers need one.</p>;

  return (
    <>
      <p>
        Other machines connect to <code>{test.dns_name || test.address}</code>
        {test.dns_name && ` (currently ${test.address})`}.
      </p>
      <table>
        <thead>
          <tr>
            <th>Port</th>
            <th>Needed for</th>
            <th>State</th>
          </tr>
        </thead>
        <tbody>
          {test.ports?.map(({ purpose, protocol, first, last, open }) => (
            <tr key={purpose}>
              <th scope="row">
                {protocol.toUpperCase()} {first === last ? first : `${first}-${last}`}
              </th>
              <td>{PURPOSES[purpose] ?? purpose}</td>
              <td>{open === undefined ? "Not tested" : <Badge tone={open ? "good" : "warn"} word={open ? "Open" : "No answer"} />}</td>
            </tr>
          ))}
        </tbody>
      </table>
      {test.blocked && (
        <Note tone="warn">
          {!test.reachable && `Check that ${test.node} is running and still has this address. `}
          Allow incoming <code>{test.blocked}</code> in the provider’s firewall, or forward these ports on the router.
        </Note>
      )}
    </>
  );
}

function ResetDialog({ node, onClose }: { node: string; onClose: () => void }) {
  const reset = () => request("POST", path`/v1/nodes/${node}/address`, { address: "" });
  return (
    <FormDialog title={`Reset the address of ${node}`} action="Reset" danger onClose={onClose} onSubmit={reset}>
      <p>{node} will use the address in its own settings. If that is out of date, other machines and devices will lose their connection.</p>
    </FormDialog>
  );
}

export function AddressDialog({ node, onClose }: { node: string; onClose: () => void }) {
  const url = path`/v1/nodes/${node}/address`;
  const { data, error, reload } = useGet<PublicAddress>(url);
  const { form, set, bind } = useForm({ address: "", force: false });
  const [resetting, setResetting] = useState(false);
  const address = form.address.trim();
  const may = useMay();
  const title = `Public address of ${node}`;

  const save = async () => {
    const { shared } = await request<PublicAddress>("POST", url, { address, force: form.force });
    toast(
      shared
        ? `${node} has its new address. If another site is still offline in a minute, enter the address there too.`
        : "Only this machine uses the new address, because it is not allowed to change the pool’s settings. Enter it on one of your own machines too.",
    );
  };

  if (resetting) return <ResetDialog node={node} onClose={onClose} />;

  const result = (
    <>
      <ErrorNote error={error} />
      {!data && !error && <Loading text="Testing the ports" />}
      {data && <Ports test={data} />}
      {data?.blocked && (
        <div>
          <Button small onClick={reload}>
            Test again
          </Button>
        </div>
      )}
    </>
  );

  if (!may.own)
    return (
      <Dialog title={title} onClose={onClose}>
        {result}
        <p class="hint">Only the owner can change the address.</p>
      </Dialog>
    );

  return (
    <FormDialog title={title} action="Change the address" disabled={address === ""} onClose={onClose} onSubmit={save}>
      {result}
      {data?.assigned && (
        <div>
          <Button small onClick={() => setResetting(true)}>
            Reset to the machine’s own setting
          </Button>
        </div>
      )}
      <TextField
        label="New address"
        hint="An IP address or a DNS name. With a name, PPN follows later changes automatically."
        {...bind("address")}
      />
      <Checkbox
        label="Force the change"
        hint="Use the address even if the machine does not answer there."
        checked={form.force}
        onChange={set("force")}
      />
    </FormDialog>
  );
}
