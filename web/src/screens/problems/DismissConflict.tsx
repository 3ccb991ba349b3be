import { path, request } from "../../api/client.ts";
import type { Problem } from "../../api/schema.ts";
import { FormDialog } from "../../ui/index.ts";

export function DismissConflict({ problem, onClose }: { problem?: Problem; onClose: () => void }) {
  const { id = "", what = "the setting" } = problem?.values ?? {};
  return (
    <FormDialog
      title="Dismiss the conflict"
      action="Dismiss"
      onClose={onClose}
      onSubmit={() => request("DELETE", path`/v1/conflicts/${id}`)}
    >
      <p>This removes the warning about {what} from all machines. The setting stays as it is now.</p>
    </FormDialog>
  );
}
