import { path, request } from "../../api/client";
import { Button, FormDialog, Note, toast } from "../../ui";
import { Words } from "./Joining";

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
    toast(`${node} gets the key of its disk, and restarts.`);
  };
  const refuse = async () => {
    await request("DELETE", target);
    toast(`The disk of ${node} stays locked.`);
    onClose();
  };
  return (
    <FormDialog title={`Unlock the disk of ${node}?`} action="The words match: unlock" onSubmit={agree} onClose={onClose}>
      <p>
        {node} does not start as it did before{cause === undefined ? ", for example after a firmware update or a repair" : `: ${cause}`}.
        Its own screen must show these six words:
      </p>
      <Words words={words} />
      <Note tone="warn">
        Agree only if the machine is in your hands and you know why it is locked. Whoever has it can then read its disk. If it was stolen,
        revoke it under Machines.
      </Note>
      <p>
        <Button onClick={refuse}>Refuse</Button>
      </p>
    </FormDialog>
  );
}
