import { path, request } from "../../api/client.ts";
import { Button, FormDialog, Note, toast } from "../../ui/index.ts";
import { Words } from "./Joining.tsx";

export function LockedDiskDialog({
  node,
  words,
  cause,
  onClose,
}: {
  node: string;
  words: string;
  cause: string | undefined;
  onClose: () => void;
}) {
  const target = path`/v1/nodes/${node}/state-key`;
  const agree = async () => {
    await request("POST", target, { words });
    toast(`${node} will receive its disk key and restart.`);
  };
  const refuse = async () => {
    await request("DELETE", target);
    toast(`The disk of ${node} stays locked.`);
    onClose();
  };
  return (
    <FormDialog title={`Unlock the disk of ${node}?`} action="The words match: unlock" onSubmit={agree} onClose={onClose}>
      <p>
        {node} booted differently than before{cause === undefined ? ", which can happen after a firmware update or a repair" : `: ${cause}`}
        . Check that its screen shows these six words:
      </p>
      <Words words={words} />
      <Note tone="warn">
        Only unlock the disk if you have the machine and know why it is locked. Anyone who has the machine will be able to read the disk. If
        it was stolen, revoke it under Machines.
      </Note>
      <p>
        <Button onClick={refuse}>Refuse</Button>
      </p>
    </FormDialog>
  );
}
