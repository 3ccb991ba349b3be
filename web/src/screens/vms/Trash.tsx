import { useState } from "preact/hooks";
import { path, request } from "../../api/client";
import type { Vm } from "../../api/types";
import { duration } from "../../lib/format";
import { href } from "../../lib/route";
import { useGet } from "../../store/hooks";
import { usePool } from "../../store/live";
import { useMay } from "../../store/session";
import { Button, Card, Empty, ErrorNote, FormDialog, Loading, Page, TextField, toast } from "../../ui";

interface Props {
  vm: Vm;
  onClose: () => void;
}

function RestoreDialog({ vm, onClose }: Props) {
  const [name, setName] = useState(vm.name);
  const restore = async () => {
    await request("POST", path`/v1/trash/${vm.id}/restore?node=${vm.node}`, name === vm.name ? {} : { name });
    toast(`${name} is back, and stopped.`);
  };
  return (
    <FormDialog title={`Restore ${vm.name}`} action="Restore" onSubmit={restore} onClose={onClose}>
      <TextField label="Name" hint={`It comes back on ${vm.node}, stopped.`} required value={name} onInput={setName} />
    </FormDialog>
  );
}

function PurgeDialog({ vm, onClose }: Props) {
  const purge = () => request("DELETE", path`/v1/trash/${vm.id}?node=${vm.node}`);
  return (
    <FormDialog title={`Delete ${vm.name} for good?`} action="Delete for good" danger onSubmit={purge} onClose={onClose}>
      <p>Its disk and its snapshots on {vm.node} are deleted. That cannot be undone.</p>
    </FormDialog>
  );
}

export function Trash() {
  const { seen } = usePool();
  const { data, error } = useGet<{ vms: Vm[] }>("/v1/trash", [seen["vm-updated"], seen["vm-removed"], seen.history]);
  const [open, setOpen] = useState<{ vm: Vm; purge: boolean }>();
  const { operate } = useMay();
  const Open = open?.purge ? PurgeDialog : RestoreDialog;
  return (
    <Page title="Trash" back={["VMs", href("vms")]} lead="A removed VM keeps its disk for some days.">
      <Card>
        <ErrorNote error={error} />
        {!data && !error && <Loading />}
        {data?.vms.length === 0 && <Empty icon="trash" title="The trash is empty" />}
        {data && data.vms.length > 0 && (
          <ul class="rows">
            {data.vms.map((vm) => (
              <li key={`${vm.id} ${vm.node}`}>
                <div><strong>{vm.name}</strong><span class="hint">on {vm.node}{vm.trash_hours !== undefined && `, deleted in ${duration(vm.trash_hours * 3_600_000)}`}</span></div>
                {operate && <Button small label={`Restore ${vm.name}`} onClick={() => setOpen({ vm, purge: false })}>Restore</Button>}
                {operate && <Button small kind="quiet" label={`Delete ${vm.name}`} onClick={() => setOpen({ vm, purge: true })}>Delete</Button>}
              </li>
            ))}
          </ul>
        )}
      </Card>
      {open && <Open vm={open.vm} onClose={() => setOpen(undefined)} />}
    </Page>
  );
}
