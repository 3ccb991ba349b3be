import { useState } from "preact/hooks";
import { command } from "../../api/client.ts";
import { list } from "../../lib/format.ts";
import { go } from "../../lib/route.ts";
import { isDown } from "../../lib/states.ts";
import { usePool } from "../../store/live.ts";
import { Checkbox, FormDialog, Note, Select, TextField, toast } from "../../ui/index.ts";
import { DataAtRisk, isPending, useWhatIf } from "./DataAtRisk.tsx";

export function RevokeDialog({ node, onClose }: { node: string; onClose: () => void }) {
  const pool = usePool();
  const [typed, setTyped] = useState("");
  const [vms, setVms] = useState<"stop" | "keep">("stop");
  const [keepPorts, setKeepPorts] = useState(false);
  const machine = pool.machines.find((other) => other.name === node);
  const own = list(
    pool.vms.filter((vm) => vm.node === node).map((vm) => vm.name),
    Infinity,
  );
  const whatIf = useWhatIf(node);
  const up = machine !== undefined && !isDown(machine);
  const revoke = async () => {
    await command("revoke", { node: machine?.fingerprint ?? node, vms: up ? vms : "keep", ports: keepPorts ? "keep" : "close", yes: true });
    toast(`${node} has been revoked.`);
    go("machines");
  };
  return (
    <FormDialog
      title={`Revoke ${node}?`}
      action="Revoke"
      danger
      disabled={typed !== node || isPending(whatIf)}
      onSubmit={revoke}
      onClose={onClose}
    >
      <p>
        Revoke a machine that has been sold or stolen, or has failed permanently. All other machines disconnect from it, and it can never
        rejoin with the same identity.
      </p>
      {own && (
        <Note tone="warn">
          {own} will leave the pool along with this machine.{" "}
          {up
            ? "If you still have the machine, move its VMs elsewhere first."
            : "Replicas are kept, so you can still fail over afterwards."}
        </Note>
      )}
      <DataAtRisk whatIf={whatIf} />
      {own && up && (
        <Select
          label="VMs on this machine"
          value={vms}
          onChange={setVms}
          options={[
            ["stop", "Shut them down first"],
            ["keep", "Leave them running there"],
          ]}
        />
      )}
      <Checkbox
        label="Keep ports published from this machine"
        hint="Do not select this for a stolen machine, because the thief may have published ports."
        checked={keepPorts}
        onChange={setKeepPorts}
      />
      {!machine?.rights?.includes("rented") && (
        <p class="hint">
          If the machine was stolen, the thief also has your HTTPS, VPN, backup and alert keys. To replace them, see “A machine was stolen”
          in the manual.
        </p>
      )}
      <TextField label={`Type ${node} to confirm`} value={typed} onInput={setTyped} />
    </FormDialog>
  );
}
