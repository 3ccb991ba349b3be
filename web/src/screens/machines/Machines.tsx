import { useState } from "preact/hooks";
import { request } from "../../api/client.ts";
import type { Join } from "../../api/schema.ts";
import { ago, count } from "../../lib/format.ts";
import { save } from "../../lib/save.ts";
import { isDown } from "../../lib/states.ts";
import { useNow } from "../../store/hooks.ts";
import { usePool } from "../../store/live.ts";
import { useMay } from "../../store/session.ts";
import { Button, Card, Page, toast } from "../../ui/index.ts";
import { Releases } from "../releases/Releases.tsx";
import { Opens } from "../shared/Opens.tsx";
import { AdminKeysDialog, InvitesDialog } from "./Access.tsx";
import { AdmitDialog, DenyDialog, InviteDialog, Words } from "./Joining.tsx";
import { MachineScreen } from "./MachineScreen.tsx";
import { MachineTable } from "./MachineTable.tsx";
import { PathMap } from "./PathMap.tsx";
import { SelftestDialog } from "./SelftestDialog.tsx";

function Joins() {
  const { joins } = usePool();
  const { own } = useMay();
  const now = useNow();
  const [open, setOpen] = useState<{ join: Join; admit: boolean }>();
  const Open = open?.admit ? AdmitDialog : DenyDialog;
  return (
    <>
      {joins.length > 0 && (
        <Card title="Join requests">
          <ul class="rows">
            {joins.map((join) => (
              <li key={join.id}>
                <div>
                  <strong>{join.name}</strong>
                  <span class="hint">
                    from {join.address}, {ago(join.asked_unix_ms, now)}
                    {join.lease_ended && "; its lease has expired"}
                  </span>
                  <span class="hint">{join.fingerprint}</span>
                </div>
                <Words words={join.words} />
                {own && (
                  <div class="row">
                    <Button kind="primary" label={`Admit ${join.name}`} onClick={() => setOpen({ join, admit: true })}>
                      Admit
                    </Button>
                    <Button label={`Deny ${join.name}`} onClick={() => setOpen({ join, admit: false })}>
                      Deny
                    </Button>
                  </div>
                )}
              </li>
            ))}
          </ul>
          {!own && (
            <p class="hint">
              To admit a machine, use the owner’s device, or run <code>ppn web</code> on the machine that has the admin key.
            </p>
          )}
        </Card>
      )}
      {open && <Open join={open.join} onClose={() => setOpen(undefined)} />}
    </>
  );
}

async function saveBugReport() {
  const report = await request("GET", "/v1/report");
  save(new Blob([JSON.stringify(report, null, 2)], { type: "application/json" }), "ppn-report.json");
  toast("The report contains no keys or passwords, and names and addresses are replaced. Nothing was sent.");
}

function MachineList() {
  const { machines, joins } = usePool();
  const [inviting, setInviting] = useState(false);
  const { own } = useMay();
  const add = own && (
    <Button kind={joins.length > 0 ? "plain" : "primary"} icon="plus" onClick={() => setInviting(true)}>
      Add a machine
    </Button>
  );
  return (
    <Page
      title="Machines"
      lead={`${machines.filter((machine) => !isDown(machine)).length} of ${count(machines.length, "machine")} up`}
      actions={
        <>
          <Opens dialog={(close) => <SelftestDialog onClose={close} />}>Self-test</Opens>
          {add}
        </>
      }
    >
      <Joins />
      <Releases />
      <Card title="All machines">
        <MachineTable />
      </Card>
      {machines.length > 1 && <PathMap />}
      {own && (
        <div class="row">
          <Opens small dialog={(close) => <InvitesDialog onClose={close} />}>
            Active invites
          </Opens>
          <Opens small dialog={(close) => <AdminKeysDialog onClose={close} />}>
            Admin keys
          </Opens>
          <Button small onClick={saveBugReport}>
            Save a bug report
          </Button>
        </div>
      )}
      {inviting && <InviteDialog onClose={() => setInviting(false)} />}
    </Page>
  );
}

export function Machines({ route: [name] }: { route: string[] }) {
  return name === undefined ? <MachineList /> : <MachineScreen name={name} />;
}
