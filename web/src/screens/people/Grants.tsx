// What a person or a team can open.
import { Fragment } from "preact";
import { useEffect, useState } from "preact/hooks";
import { toError } from "../../api/client.ts";
import type { GrantedPc, Person, Team } from "../../api/schema.ts";
import { displayName } from "../../lib/names.ts";
import { href } from "../../lib/route.ts";
import { usePool } from "../../store/live.ts";
import { Select, toast } from "../../ui/index.ts";
import {
  type Access,
  ACCESS_WORDS,
  accessOf,
  accessOptions,
  actionsOf,
  type Entry,
  grantingTeams,
  type Named,
  SUSPENDED_HINT,
} from "../app/status.ts";
import type { App } from "../app/useApp.ts";
import { throughTeams } from "./access.ts";

const sourceOf = ({ direct, teams }: Pick<GrantedPc, "direct" | "teams">) =>
  teams.length > 0 && `${direct ? "also " : ""}${throughTeams(teams.map((team) => team.name))}`;

export function Uses({ vms: granted, pcs }: { vms: Team["vms"] | Person["access"]; pcs: GrantedPc[] }) {
  const { vms } = usePool();
  const names = granted.map((given) => {
    const name = displayName(vms.find(({ id }) => id === given.id) ?? given);
    const notes = [given.operate && "can start and stop it", "teams" in given && sourceOf(given)].filter(Boolean);
    return notes.length > 0 ? `${name} (${notes.join("; ")})` : name;
  });
  names.push(...pcs.map((pc) => `${pc.name} (${["office PC", sourceOf(pc)].filter(Boolean).join("; ")})`));
  return <>{names.length > 0 ? `Has access to ${names.join(", ")}` : "Has no access yet"}</>;
}

/** Links to the screens of people or teams. */
export function Links({ to }: { to: Named[] }) {
  return (
    <>
      {to.map(({ id, name }, at) => (
        <Fragment key={id}>
          {at > 0 && ", "}
          <a href={href("people", id)}>{name}</a>
        </Fragment>
      ))}
    </>
  );
}

function hintFor({ status }: App, entry: Entry, id: string): string | false {
  const { everyone = "none" } = entry;
  const teams = status ? grantingTeams(status, entry, id) : [];
  if (entry.overrides?.[id] === "none") return SUSPENDED_HINT;
  if (teams.length > 0) return `${ACCESS_WORDS[accessOf(entry, id)]}, including access ${throughTeams(teams)}.`;
  return everyone !== "none" && `Everyone has ${everyone} access to this folder.`;
}

/** One entry's own permission for a person or a team. A change is applied immediately, through the entry's action that has a "rights" field. */
function Permission({ app, entry, grantee }: { app: App; entry: Entry; grantee: Person | Team }) {
  const [chosen, setChosen] = useState<Access>();
  const present = accessOf({ ...entry, overrides: {} }, grantee.id);
  useEffect(() => setChosen(undefined), [present]);
  const action = app.status && actionsOf(app.status, entry).find(({ fields }) => fields?.some(({ type }) => type === "rights"));
  const field = action?.fields?.find(({ type }) => type === "rights");
  if (!action || !field || ("members" in grantee && !field.teams)) return null;
  const give = (access: Access) => {
    setChosen(access);
    app
      .act(action.name, { name: entry.name, [field.name]: { [grantee.id]: access } })
      .then(
        () => toast(`Updated ${grantee.name}’s access to ${entry.name}.`),
        (thrown: unknown) => {
          setChosen(undefined);
          toast(toError(thrown));
        },
      )
      .finally(app.reload);
  };
  return (
    <Select
      label={entry.name}
      hint={hintFor(app, entry, grantee.id)}
      value={chosen ?? present}
      options={accessOptions(entry.everyone)}
      onChange={give}
    />
  );
}

export function Permissions({ app, grantee }: { app: App; grantee: Person | Team }) {
  const entries = app.status?.entries ?? [];
  if (entries.length === 0) return null;
  return (
    <div class="rights">
      {entries.map((entry) => (
        <Permission key={`${entry.kind} ${entry.name}`} app={app} entry={entry} grantee={grantee} />
      ))}
    </div>
  );
}
