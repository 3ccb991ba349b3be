// Guides the owner through responding to a mass-change alarm.
import { useEffect, useState } from "preact/hooks";
import { Badge, Button, Card, toast } from "../../ui/index.ts";
import { Opens } from "../shared/Opens.tsx";
import { ActionsOf } from "./Actions.tsx";
import { ChangeLog } from "./ChangeLog.tsx";
import { AlarmRollback } from "./Rollback.tsx";
import { type Entry, factsLine } from "./status.ts";
import type { App } from "./useApp.ts";
import { alarmsOf, foldersOf, loginState } from "./versions.ts";

function Step({ title, hint, progress }: { title: string; hint: string; progress?: string }) {
  return (
    <div>
      <strong>{title}</strong>
      <span class="hint">{hint}</span>
      {progress && <p role="status">{progress}</p>}
    </div>
  );
}

/** The action's own answer counts, because the next status can be slow on a busy guest, or can need the passkey again. */
function Suspend({ app, login }: { app: App; login: string }) {
  const state = loginState(app.status, login);
  const [confirmed, setConfirmed] = useState(false);
  useEffect(() => setConfirmed(false), [state]);
  if (confirmed || state !== "active") return <Badge tone="good" word={state === "removed" ? "Removed" : "Suspended"} />;

  const suspend = async () => {
    const { message } = await app.act("login-suspend", { name: login }).finally(app.reload);
    setConfirmed(true);
    if (message) toast(message);
  };
  return (
    <Button small kind="danger" onClick={suspend}>
      Suspend {login}
    </Button>
  );
}

function Alarm({ app, alarm }: { app: App; alarm: Entry }) {
  return (
    <Card title={`Mass change by ${alarm.name}`} actions={<ChangeLog app={app} login={alarm.name} />}>
      <p class="muted">{factsLine(alarm.facts?.filter(({ name }) => name !== "folder" && name !== "remaining"))}</p>
      <ul class="rows">
        <li>
          <Step
            title="1. Stop the changes"
            hint="Suspend the login, and disconnect its computer from the network. You can resume the login later under People."
          />
          <Suspend app={app} login={alarm.name} />
        </li>
        <li>
          <Step
            title="2. Restore the files"
            hint="You can preview a rollback first, and undo it afterwards. This works even if the disk is full."
            progress={factsLine(alarm.facts?.filter(({ name }) => name === "remaining"))}
          />
          <div class="row">
            {foldersOf(alarm).map((name) => (
              <Opens key={name} small dialog={(close) => <AlarmRollback app={app} name={name} onClose={close} />}>
                Roll back {name}
              </Opens>
            ))}
          </div>
        </li>
        <li>
          <Step
            title="3. Check the files, and dismiss the alarm"
            hint="If the change was intended, this is the only step that you need. You can exempt a regular job under Administration."
          />
          <ActionsOf app={app} subject={alarm} />
        </li>
      </ul>
    </Card>
  );
}

export function Alarms({ app }: { app: App }) {
  return (
    <>
      {alarmsOf(app.status).map((alarm) => (
        <Alarm key={alarm.name} app={app} alarm={alarm} />
      ))}
    </>
  );
}
