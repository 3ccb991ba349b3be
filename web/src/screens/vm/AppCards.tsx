import { path, request } from "../../api/client.ts";
import type { Answer, Vm } from "../../api/schema.ts";
import { capital } from "../../lib/format.ts";
import { newId } from "../../lib/id.ts";
import { href } from "../../lib/route.ts";
import { useGet, useNow } from "../../store/hooks.ts";
import { useMay } from "../../store/session.ts";
import { Badge, Button, Card, Facts, FormDialog, LinkButton, Prose } from "../../ui/index.ts";
import { health, lastUpdate, updateNotes, updateWentWrong } from "../shared/apps.ts";
import { Opens } from "../shared/Opens.tsx";
import type { VmDialog } from "./Power.tsx";
import { isOutOfReach } from "./words.ts";

export function AppCard({ vm }: { vm: Vm }) {
  const change = (
    <LinkButton small href={href("new", vm.name)}>
      Change the app
    </LinkButton>
  );
  return (
    <Card title="App" actions={useMay().own && vm.state === "running" && !vm.by_id_only && change}>
      <Facts
        rows={[
          ["Recipe", vm.app],
          ["Health", <Badge {...health(vm)} />],
        ]}
      />
    </Card>
  );
}

/** The dialog closes as soon as the task has started, because the VM's screen shows its progress. */
function Update({ vm, onClose }: VmDialog) {
  const begin = () => request<Answer<"task">>("POST", path`/v1/vms/${vm.id}/update`, { id: newId() });
  return (
    <FormDialog title={`Update ${vm.name} now?`} action="Update" onClose={onClose} onSubmit={begin}>
      <p>
        {vm.name} will be unavailable during the update, which may take a few minutes. PPN takes a snapshot first and rolls back to it if{" "}
        {vm.app ? "the app does not respond" : "the VM does not start"} afterwards.
      </p>
    </FormDialog>
  );
}

export function Updates({ vm }: { vm: Vm }) {
  const may = useMay().operate && !isOutOfReach(vm) && !vm.task;
  const { data } = useGet<Answer<"tasks">>(
    updateWentWrong(vm) && !isOutOfReach(vm) ? path`/v1/tasks?node=${vm.node_id ?? vm.node}` : null,
    [vm.update_unix_ms, vm.task],
  );
  const notes = updateNotes(vm, data?.tasks ?? []);
  const nightly = vm.update === "nightly";
  const toggle = () => request("POST", path`/v1/vms/${vm.id}/change`, { update: nightly ? "off" : "nightly" });
  const now = (
    <Opens small icon="restart" dialog={(close) => <Update vm={vm} onClose={close} />}>
      Update now
    </Opens>
  );
  return (
    <Card title="Updates" actions={may && vm.state === "running" && now}>
      <Facts
        rows={[
          [
            "Schedule",
            <div class="row">
              {nightly ? "Every night" : "Off"}
              {may && (
                <Button small onClick={toggle}>
                  {nightly ? "Stop nightly updates" : "Update every night"}
                </Button>
              )}
            </div>,
          ],
          [
            "Last update",
            <>
              <Badge {...lastUpdate(vm, useNow())} />
              {vm.update_note && (
                <span class="hint">
                  <Prose text={capital(vm.update_note)} advice={vm.update_note_advice} />
                </span>
              )}
            </>,
          ],
        ]}
      />
      {notes.length > 0 && (
        <pre class="guest-said" tabIndex={0}>
          {notes.join("\n")}
        </pre>
      )}
    </Card>
  );
}
