import { path, request } from "../../api/client";
import { FormDialog, Note, toast } from "../../ui";

export function UnlockDialog({ node, onClose }: { node: string; onClose: () => void }) {
  const unlock = async () => {
    await request("POST", path`/v1/nodes/${node}/unlock`, {});
    toast(`${node} gets its keys again.`);
  };
  return (
    <FormDialog title={`Unlock ${node}`} action="I know where it is: unlock" onClose={onClose} onSubmit={unlock}>
      <p>{node} is on another network than before. Once it is unlocked, its encrypted VMs start there, also after each reboot.</p>
      <Note tone="warn">If it may have been stolen, do not unlock it. Revoke it under Machines.</Note>
    </FormDialog>
  );
}
