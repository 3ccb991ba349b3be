// The logins that may change many files in one folder without raising the alarm.
import { Button, Card, toast } from "../../ui/index.ts";
import { textOf } from "./changes.ts";
import { Buttons, EntryName } from "./Parts.tsx";
import type { Entry, Part } from "./status.ts";
import type { App } from "./useApp.ts";

function Row({ app, entry }: { app: App; entry: Entry }) {
  const folder = textOf(entry, "folder");
  const remove = async () => {
    const { message } = await app.act("alarm-unexempt", { name: entry.name, folder }).finally(app.reload);
    if (message) toast(message);
  };
  return (
    <li>
      <EntryName entry={entry}>
        <span class="hint">
          Exempt in <bdi>{folder}</bdi>
        </span>
      </EntryName>
      <Button small label={`Remove the exemption of ${entry.name} in ${folder}`} onClick={remove}>
        Remove
      </Button>
    </li>
  );
}

export function Exemptions({ app, part: { entries, actions } }: { app: App; part: Part }) {
  return (
    <Card title="Ransomware alarm" actions={<Buttons app={app} actions={actions} />}>
      {entries.length === 0 ? (
        <p class="muted">Every login’s changes count. If a PC’s backup or a nightly export raises the alarm, exempt it in its folder.</p>
      ) : (
        <ul class="rows">
          {entries.map((entry) => (
            <Row key={`${entry.name}/${textOf(entry, "folder")}`} app={app} entry={entry} />
          ))}
        </ul>
      )}
    </Card>
  );
}
