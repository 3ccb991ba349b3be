// The result of the app's scrub, with a way to restore each damaged file from a backup.
import { useState } from "preact/hooks";
import type { Answer } from "../../api/schema.ts";
import { count } from "../../lib/format.ts";
import { useGet } from "../../store/hooks.ts";
import { Button, Card, Note } from "../../ui/index.ts";
import { BackupFiles } from "../backups/BackupFiles.tsx";
import { Buttons, Contents, EntryName } from "./Parts.tsx";
import type { Entry, Part } from "./status.ts";
import type { App } from "./useApp.ts";

const ROWS_AT_FIRST = 10;

/** The dialog belongs to the list, because a file's row disappears as soon as the file is restored. */
function Damaged({ app, entries }: { app: App; entries: Entry[] }) {
  const destinations = useGet<Answer<"backup_places">>("/v1/backup-places").data?.places;
  const schedule = useGet<Answer<"backup_schedule">>("/v1/backup-schedule").data?.schedule;
  const [chosen, setChosen] = useState<string>();
  const [limit, setLimit] = useState(ROWS_AT_FIRST);
  const close = () => {
    setChosen(undefined);
    app.reload();
  };

  const row = (entry: Entry) => (
    <li key={entry.name}>
      <EntryName entry={entry} />
      {Boolean(destinations?.length) && (
        <Button small label={`Find in a backup: ${entry.name}`} onClick={() => setChosen(`${app.status?.data ?? ""}/${entry.name}`)}>
          Find in a backup
        </Button>
      )}
    </li>
  );
  return (
    <>
      {entries.length > 0 && (
        <>
          <Note tone="warn">
            {destinations?.length === 0
              ? "These files are damaged, and you have no backups. Try their previous versions, or look for copies elsewhere."
              : "These files are damaged. If the newest backup has the same damage, choose an earlier one."}
          </Note>
          <ul class="rows">{entries.slice(0, limit).map(row)}</ul>
        </>
      )}
      {entries.length > limit && (
        <Button small kind="quiet" onClick={() => setLimit(Infinity)}>
          Show {count(entries.length - limit, "more file")}
        </Button>
      )}
      {destinations && chosen && (
        <BackupFiles
          destinations={destinations}
          first={schedule?.present_place ?? schedule?.place}
          vm={app.vm}
          start={chosen}
          onClose={close}
        />
      )}
    </>
  );
}

export function FileCheck({ app, part }: { app: App; part: Part }) {
  return (
    <Card title="File integrity">
      <Contents app={app} part={{ ...part, entries: [] }} />
      <Damaged app={app} entries={part.entries} />
      <div class="row">
        <Buttons app={app} actions={part.actions} />
      </div>
    </Card>
  );
}
