import { path, request } from "../../api/client.ts";
import type { Advice, Vm } from "../../api/schema.ts";
import { ago, capital, duration } from "../../lib/format.ts";
import { href } from "../../lib/route.ts";
import { hasReplica } from "../../lib/states.ts";
import { useNow } from "../../store/hooks.ts";
import { usePool } from "../../store/live.ts";
import { useMay } from "../../store/session.ts";
import { Badge, Button, Card, Checkbox, Facts, FormDialog, LinkButton, Note, Prose, Select, toast } from "../../ui/index.ts";
import { replicaRequirement } from "../shared/encryption.ts";
import { machineOptions, useForm } from "../shared/hooks.ts";
import { Opens } from "../shared/Opens.tsx";
import { useEncryption } from "../shared/useEncryption.ts";
import type { VmDialog } from "./Power.tsx";
import { SyncButton, SyncState } from "./Sync.tsx";
import { replicaAge, fate, targetLimitation, isOutOfReach } from "./words.ts";

function Protect({ vm, onClose }: VmDialog) {
  const { form, set } = useForm({
    on: true,
    node: vm.copy_on ?? "",
    every: String(vm.copy_every_s ?? 0),
    rented: vm.copy === "any",
    elsewhere: vm.restart_elsewhere === true,
  });
  const others = usePool().machines.filter(({ name }) => name !== vm.node);
  const intervals = [...new Set([60, 600, 3600, vm.copy_every_s ?? 0])]
    .filter(Boolean)
    .map((seconds) => [String(seconds), `Every ${duration(1000 * seconds)}`] as const);
  const body = form.on
    ? { copy: form.rented ? "any" : "own", copy_on: form.node, copy_every_s: Number(form.every), restart_elsewhere: form.elsewhere }
    : { copy: "off", restart_elsewhere: false };
  return (
    <FormDialog
      title={`Protect ${vm.name}`}
      action={form.on ? "Save" : "Delete the replica"}
      danger={!form.on}
      onClose={onClose}
      onSubmit={() => request("POST", path`/v1/vms/${vm.id}/protect`, body)}
    >
      <Checkbox
        label="Keep a replica on a second machine"
        hint="If the VM’s machine fails, the VM can start from the replica."
        checked={form.on}
        onChange={set("on")}
      />
      {form.on ? (
        <>
          <div class="fields">
            <Select
              label="Replica machine"
              value={form.node}
              options={machineOptions(others, "Automatic")}
              hint={targetLimitation(form.node, others)}
              onChange={set("node")}
            />
            <Select label="Update interval" value={form.every} options={[["0", "Automatic"], ...intervals]} onChange={set("every")} />
          </div>
          {!vm.private && (
            <Checkbox
              label="Allow the replica on a rented machine"
              hint={
                vm.encrypted ? "A rented machine cannot read or run an encrypted replica." : "The hosting provider can read the replica."
              }
              checked={form.rented}
              onChange={set("rented")}
            />
          )}
          <Checkbox
            label="Fail over automatically"
            hint="Requires three machines. If your switch or router fails, this VM is frozen until the machines can reach each other again."
            checked={form.elsewhere}
            onChange={set("elsewhere")}
          />
        </>
      ) : (
        <Note tone="warn">
          If {vm.node} fails, {vm.name} can only be recovered from a backup.
        </Note>
      )}
    </FormDialog>
  );
}

function remark(text: string | undefined, advice: Advice | undefined, lead = "") {
  return (
    text && (
      <span class="hint">
        <Prose text={capital(lead + text)} advice={advice} />
      </span>
    )
  );
}

const FAILED = "the last attempt failed: ";

function SafetyFacts({ vm, brief }: { vm: Vm; brief?: boolean }) {
  const now = useNow();
  const keys = useEncryption(vm.encrypted === true).data;
  const { machines } = usePool();
  const needs = hasReplica(vm) && !vm.replica_down && (targetLimitation(vm.copy_node, machines) ?? replicaRequirement(vm, keys));
  return (
    <Facts
      rows={[
        [
          "Replica",
          <>
            <Badge {...replicaAge(vm, now)} />
            {remark(vm.copy_note, vm.copy_note_advice)}
          </>,
        ],
        ["Synchronous replication", vm.sync === true && <SyncState vm={vm} />],
        [
          "Backup",
          <>
            {capital(ago(vm.backup_unix_ms, now))}
            {vm.no_backup && " (excluded from the schedule)"}
            {remark(vm.backup_note, vm.backup_note_advice, FAILED)}
          </>,
        ],
        [
          "Restore test",
          Boolean(vm.backup_unix_ms) && (!brief || Boolean(vm.proof_note)) && (
            <>
              {capital(ago(vm.proof_unix_ms, now))}
              {vm.proof_app && ": the app responded"}
              {remark(vm.proof_note, vm.proof_note_advice, FAILED)}
            </>
          ),
        ],
        [
          `If ${vm.node} fails`,
          !isOutOfReach(vm) && (
            <>
              {needs || fate(vm)}
              {vm.restart_elsewhere && remark(vm.keeper_note, undefined)}
            </>
          ),
        ],
      ]}
    />
  );
}

/** `more` is the link to the tab that has the settings. */
export function SafetySummary({ vm, more }: { vm: Vm; more: string }) {
  const manage = (
    <LinkButton small label="Manage the replica and backup" href={more}>
      Manage
    </LinkButton>
  );
  return (
    <Card title="Replica and backup" actions={useMay().operate && manage}>
      <SafetyFacts vm={vm} brief />
    </Card>
  );
}

export function Safety({ vm }: { vm: Vm }) {
  const may = useMay().operate && !isOutOfReach(vm);
  const update = async () => {
    await request("POST", path`/v1/vms/${vm.id}/copy`, {});
    toast("Updating the replica.");
  };
  return (
    <Card
      title="Replica and backup"
      actions={
        may && (
          <Opens small icon="safe" dialog={(close) => <Protect vm={vm} onClose={close} />}>
            Protect
          </Opens>
        )
      }
    >
      <SafetyFacts vm={vm} />
      <div class="row">
        {may && hasReplica(vm) && !vm.replica_down && (
          <Button small onClick={update}>
            Update the replica now
          </Button>
        )}
        <SyncButton vm={vm} />
        <LinkButton small href={href("backups")}>
          Go to backups
        </LinkButton>
      </div>
    </Card>
  );
}
