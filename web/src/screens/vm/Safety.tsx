import { path, request } from "../../api/client";
import type { Advice, Vm } from "../../api/types";
import { ago, capital, duration } from "../../lib/format";
import { href } from "../../lib/route";
import { hasCopy } from "../../lib/states";
import { useNow } from "../../store/hooks";
import { usePool } from "../../store/live";
import { useMay } from "../../store/session";
import { Badge, Button, Card, Checkbox, Facts, FormDialog, LinkButton, Note, Prose, Select, toast } from "../../ui";
import { copyNeeds } from "../shared/encryption";
import { machineOptions, useForm } from "../shared/hooks";
import { Opens } from "../shared/Opens";
import { useEncryption } from "../shared/useEncryption";
import type { VmDialog } from "./Power";
import { SyncButton, SyncState } from "./Sync";
import { copyAge, fate, holderLimit, isOutOfReach } from "./words";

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
      action={form.on ? "Save" : "Delete the copy"}
      danger={!form.on}
      onClose={onClose}
      onSubmit={() => request("POST", path`/v1/vms/${vm.id}/protect`, body)}
    >
      <Checkbox
        label="Keep a copy on a second machine"
        hint="If its machine dies, the VM can start from the copy."
        checked={form.on}
        onChange={set("on")}
      />
      {form.on ? (
        <>
          <div class="fields">
            <Select
              label="Where"
              value={form.node}
              options={machineOptions(others, "Automatic")}
              hint={holderLimit(form.node, others)}
              onChange={set("node")}
            />
            <Select label="Updated" value={form.every} options={[["0", "Automatic"], ...intervals]} onChange={set("every")} />
          </div>
          {!vm.private && (
            <Checkbox
              label="A rented machine may hold it"
              hint={vm.encrypted ? "It cannot read or run the copy." : "Its provider can read the copy."}
              checked={form.rented}
              onChange={set("rented")}
            />
          )}
          <Checkbox
            label="Restart it there without me"
            hint="It needs three machines. If your switch or router fails, this VM stands still until they hear each other again."
            checked={form.elsewhere}
            onChange={set("elsewhere")}
          />
        </>
      ) : (
        <Note tone="warn">
          If {vm.node} dies, {vm.name} can then come back only from a backup.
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

const FAILED = "the last try failed: ";

export function Safety({ vm }: { vm: Vm }) {
  const now = useNow();
  const may = useMay().operate && !isOutOfReach(vm);
  const keys = useEncryption(vm.encrypted === true).data;
  const { machines } = usePool();
  const needs = hasCopy(vm) && !vm.copy_down && (holderLimit(vm.copy_node, machines) ?? copyNeeds(vm, keys));
  const update = async () => {
    await request("POST", path`/v1/vms/${vm.id}/copy`, {});
    toast("The copy is being updated.");
  };
  return (
    <Card
      title="Copy and backup"
      actions={
        may && (
          <Opens small icon="safe" dialog={(close) => <Protect vm={vm} onClose={close} />}>
            Protect
          </Opens>
        )
      }
    >
      <Facts
        rows={[
          [
            "Copy",
            <>
              <Badge {...copyAge(vm, now)} />
              {remark(vm.copy_note, vm.copy_note_advice)}
            </>,
          ],
          ["Every save", vm.sync === true && <SyncState vm={vm} />],
          [
            "Backup",
            <>
              {capital(ago(vm.backup_unix_ms, now))}
              {vm.no_backup && ", and the schedule leaves it out"}
              {remark(vm.backup_note, vm.backup_note_advice, FAILED)}
            </>,
          ],
          [
            "Proof",
            Boolean(vm.backup_unix_ms) && (
              <>
                {capital(ago(vm.proof_unix_ms, now))}
                {vm.proof_app && ": the app answers"}
                {remark(vm.proof_note, vm.proof_note_advice, FAILED)}
              </>
            ),
          ],
          [
            `If ${vm.node} dies`,
            !isOutOfReach(vm) && (
              <>
                {needs || fate(vm)}
                {vm.restart_elsewhere && remark(vm.keeper_note, undefined)}
              </>
            ),
          ],
        ]}
      />
      <div class="row">
        {may && hasCopy(vm) && !vm.copy_down && (
          <Button small onClick={update}>
            Update the copy now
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
