import { useState } from "preact/hooks";
import { command } from "../../api/client";
import { list } from "../../lib/format";
import { go } from "../../lib/route";
import { isDown } from "../../lib/states";
import { usePool } from "../../store/live";
import { Checkbox, FormDialog, Note, Select, TextField, toast } from "../../ui";

export function RevokeDialog({ node, onClose }: { node: string; onClose: () => void }) {
  const pool = usePool();
  const [typed, setTyped] = useState("");
  const [vms, setVms] = useState<"stop" | "keep">("stop");
  const [keepPorts, setKeepPorts] = useState(false);
  const machine = pool.machines.find((other) => other.name === node);
  const own = list(pool.vms.filter((vm) => vm.node === node).map((vm) => vm.name));
  const up = machine !== undefined && !isDown(machine);
  const revoke = async () => {
    await command("revoke", { node: machine?.fingerprint ?? node, vms: up ? vms : "keep", ports: keepPorts ? "keep" : "close", yes: true });
    toast(`${node} is revoked.`);
    go("machines");
  };
  return (
    <FormDialog title={`Revoke ${node}?`} action="Revoke" danger disabled={typed !== node} onSubmit={revoke} onClose={onClose}>
      <p>For a machine that is sold, stolen or dead. All others drop it, and its identity can never join again.</p>
      {own && (
        <Note tone="warn">
          {own} will leave the pool with it.{" "}
          {up ? "If the machine is in your hands, move its VMs away first." : "Copies stay, and you can take them over afterwards."}
        </Note>
      )}
      {own && up && (
        <Select
          label="Its VMs"
          value={vms}
          onChange={setVms}
          options={[
            ["stop", "Shut them down first"],
            ["keep", "Leave them running there"],
          ]}
        />
      )}
      <Checkbox
        label="Keep the ports that were published from it"
        hint="Not for a stolen machine: the thief may have published some."
        checked={keepPorts}
        onChange={setKeepPorts}
      />
      {!machine?.rights?.includes("rented") && (
        <p class="hint">
          If it was stolen, the thief also has the keys of HTTPS, the VPN, backups and alerts. The manual says how to replace them, under “A
          machine was stolen”.
        </p>
      )}
      <TextField label={`Type ${node} to confirm`} value={typed} onInput={setTyped} />
    </FormDialog>
  );
}
