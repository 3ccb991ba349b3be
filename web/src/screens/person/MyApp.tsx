// An app as a person sees it, with its address and their login and folders.
import { displayName } from "../../lib/names.ts";
import { Note } from "../../ui/index.ts";
import { ActionsOf } from "../app/Actions.tsx";
import { AppAddress } from "../app/AppAddress.tsx";
import { LoginsDialog } from "../app/Logins.tsx";
import type { Reachable } from "../app/office.ts";
import { Buttons, EntryFacts, EntryName } from "../app/Parts.tsx";
import { ACCESS_WORDS, accessOf, type Entry, grantingTeams } from "../app/status.ts";
import { type AppVm, useApp } from "../app/useApp.ts";
import { throughTeams } from "../people/access.ts";
import { isShare } from "../shared/apps.ts";
import { Opens } from "../shared/Opens.tsx";

export function MyApp({ vm, person }: { vm: AppVm & Reachable & { published_address?: string }; person: string }) {
  const app = useApp(vm, true, person);
  const entries = app.status?.entries.filter(({ kind }) => kind !== "login") ?? [];
  const title = `Your login for ${displayName(vm)}`;
  const login = (close: () => void) => <LoginsDialog title={title} app={app} person={person} onClose={close} />;
  const permission = (entry: Entry) => {
    const teams = app.status ? grantingTeams(app.status, entry, person) : [];
    return ACCESS_WORDS[accessOf(entry, person)] + (teams.length > 0 ? `, ${throughTeams(teams)}` : "");
  };
  return (
    <>
      {entries.length > 0 && (
        <ul class="rows">
          {entries.map((entry) => (
            <li key={`${entry.kind} ${entry.name}`}>
              <EntryName entry={entry} />
              <span class="hint">{entry.kind === "home" ? "Your personal folder" : permission(entry)}</span>
              <EntryFacts entry={entry} />
              <ActionsOf app={app} subject={entry} />
            </li>
          ))}
        </ul>
      )}
      {app.error && !app.status && isShare(vm) && <Note>Your folders cannot be listed right now. You will see them when you connect.</Note>}
      {entries.length > 0 && <h3>Address</h3>}
      <AppAddress vm={vm} published={vm.published_address} facts={app.status?.facts} />
      {vm.state === "running" && (
        <div class="row">
          <Opens icon="lock" label={title} dialog={login}>
            Your login
          </Opens>
          <Buttons app={app} actions={app.status?.actions.filter(({ entry }) => !entry) ?? []} />
        </div>
      )}
    </>
  );
}
