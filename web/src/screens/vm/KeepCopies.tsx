import { path, request } from "../../api/client";
import { list } from "../../lib/format";
import { FormDialog, toast } from "../../ui";

export function KeepCopies({ names, onClose }: { names: string[]; onClose: () => void }) {
  const protect = async () => {
    for (const name of names) await request("POST", path`/v1/vms/${name}/protect`, {});
    toast(names.length === 1 ? "The copy is on its way." : "The copies are on their way.");
  };
  return (
    <FormDialog title={`Keep a copy of ${list(names)}?`} action="Keep a copy" onSubmit={protect} onClose={onClose}>
      <p>A second machine keeps the copy up to date. If the machine of a VM dies, the VM can start from it.</p>
    </FormDialog>
  );
}
