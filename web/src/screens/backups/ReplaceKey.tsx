import { useState } from "preact/hooks";
import { command, toError } from "../../api/client.ts";
import type { BackupDestination } from "../../api/schema.ts";
import { FormDialog, Note } from "../../ui/index.ts";

interface Props {
  destination: BackupDestination;
  onDone: () => void;
  onClose: () => void;
}

/** The first attempt asks about the server's own key. The next one fails with the line to add there, and the last one succeeds. */
export function ReplaceKey({ destination, onDone, onClose }: Props) {
  const [question, setQuestion] = useState<string>();
  const replace = async () => {
    try {
      await command("sftp-open", { place: destination.location, new_keys: true, yes: question !== undefined });
    } catch (thrown) {
      if (toError(thrown).code !== "confirm") throw thrown;
      setQuestion(toError(thrown).message);
      return "stay";
    }
    onDone();
    return undefined;
  };
  return (
    <FormDialog title="Replace the SSH key" action={question ? "Yes, continue" : "Replace the key"} onClose={onClose} onSubmit={replace}>
      <p>
        PPN creates a new key for {destination.location}, and shows you a line to add to <code>.ssh/authorized_keys</code> on that server.
        Backups use the old key until the server accepts the new one.
      </p>
      <p>Afterwards, remove the old key’s line from that file, unless another destination on that server still uses it.</p>
      <div role="status">{question && <Note tone="warn">{question}</Note>}</div>
    </FormDialog>
  );
}
