import { path, request } from "../../api/client.ts";
import { list } from "../../lib/format.ts";
import { FormDialog, toast } from "../../ui/index.ts";

export function CreateReplicas({ names, onClose }: { names: string[]; onClose: () => void }) {
  const protect = async () => {
    for (const name of names) await request("POST", path`/v1/vms/${name}/protect`, {});
    toast(names.length === 1 ? "Creating the replica." : "Creating the replicas.");
  };
  return (
    <FormDialog title={`Create a replica of ${list(names)}?`} action="Create a replica" onSubmit={protect} onClose={onClose}>
      <p>
        A replica is a regularly updated copy of a VM on a second machine. If the VM’s machine fails, you can start the VM from the replica.
      </p>
    </FormDialog>
  );
}
