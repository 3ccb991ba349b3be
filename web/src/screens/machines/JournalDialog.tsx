import { path } from "../../api/client.ts";
import type { Answer } from "../../api/schema.ts";
import { useGet } from "../../store/hooks.ts";
import { Button, Dialog, ErrorNote, Loading } from "../../ui/index.ts";

const LINES = 500;

export function JournalDialog({ node, onClose }: { node: string; onClose: () => void }) {
  const { data, error, reload } = useGet<Answer<"node_journal">>(path`/v1/nodes/${node}/journal?lines=${LINES}`);
  return (
    <Dialog title={`Log for ${node}`} wide onClose={onClose}>
      <p class="muted">
        PPN’s log messages on this machine, newest first.{" "}
        <Button small onClick={reload}>
          Refresh
        </Button>
      </p>
      <ErrorNote error={error} />
      {!data && !error && <Loading text="Loading" />}
      {data && (
        <pre class="journal" tabIndex={0}>
          {[...data.lines].reverse().join("\n") || "The log is empty."}
        </pre>
      )}
    </Dialog>
  );
}
