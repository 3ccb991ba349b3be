import { path, request } from "../../api/client.ts";
import { FormDialog, Note, toast } from "../../ui/index.ts";

export function UnlockDialog({ node, onClose }: { node: string; onClose: () => void }) {
  const unlock = async () => {
    await request("POST", path`/v1/nodes/${node}/unlock`, {});
    toast(`${node} can receive its keys again.`);
  };
  return (
    <FormDialog title={`Unlock ${node}`} action="I know where it is: unlock" onClose={onClose} onSubmit={unlock}>
      <p>
        {node} has moved to a different network. Once you unlock it, its encrypted VMs will start on that network, including after every
        reboot.
      </p>
      <Note tone="warn">If the machine may have been stolen, do not unlock it. Revoke it under Machines instead.</Note>
    </FormDialog>
  );
}
