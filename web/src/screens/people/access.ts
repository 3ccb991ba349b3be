// What the form for a person or a team changes, and how access is described. Pure.
import type { Person } from "../../api/schema.ts";
import { list } from "../../lib/format.ts";

/** Maps the id of each chosen VM to what the person may do with it. */
export type Access = Partial<Record<string, "use" | "operate">>;

export const accessTo = (vms: Person["vms"]): Access => Object.fromEntries(vms.map(({ id, operate }) => [id, operate ? "operate" : "use"]));

/** "through the team Sales" */
export const throughTeams = (names: string[]): string => `through the ${names.length === 1 ? "team" : "teams"} ${list(names)}`;

export const teamChanges = (before: string[], after: string[]) => ({
  add_teams: after.filter((id) => !before.includes(id)),
  remove_teams: before.filter((id) => !after.includes(id)),
});

export const pcChanges = (before: string[], after: string[]) => ({
  add_pcs: after.filter((id) => !before.includes(id)),
  remove_pcs: before.filter((id) => !after.includes(id)),
});

/** The request names only the differences, so that it cannot undo what someone else changed while the form was open. */
export function accessChanges(before: Access, after: Access) {
  const ids = Object.keys({ ...before, ...after });
  return {
    add_vms: ids.filter((id) => !before[id] && after[id]),
    remove_vms: ids.filter((id) => before[id] && !after[id]),
    add_operate: ids.filter((id) => before[id] !== "operate" && after[id] === "operate"),
    remove_operate: ids.filter((id) => before[id] === "operate" && after[id] === "use"),
  };
}
