// The status that the stand-in's apps report. folders-story.ts tests the real recipe.
import { GIB } from "../../../web/src/lib/format.ts";
import { ACCESS_OPTIONS, type ActionField, type AppStatus, type FileFailure } from "../../../web/src/screens/app/status.ts";

export const PERSON = { id: "5f".repeat(8), name: "Jürgen" };
export const failure = (path: string): FileFailure => ({ path, code: "denied", message: "the NAS refuses to read it" });

const NAME: ActionField = { name: "name", label: "Name", type: "text", required: true };
const ACCESS: ActionField[] = [
  { name: "everyone", label: "Everyone", type: "choice", choices: ACCESS_OPTIONS.map(([value, label]) => ({ value, label })) },
  { name: "rights", label: "People", type: "rights" },
];
const NOTHING: AppStatus = {
  schema: 1,
  facts: [],
  entries: [],
  actions: [],
  jobs: [],
  problems: [],
  people: [PERSON],
  data: "",
  outdated: false,
};

export const FOLDERS: AppStatus = {
  ...NOTHING,
  facts: [
    { name: "versions", label: "Versions", type: "number", value: 31 },
    { name: "windows-name", label: "Name in Windows", type: "text", value: "FILES" },
    { name: "mdns-name", label: "Name on a Mac", type: "text", value: "files.local" },
  ],
  entries: [
    { kind: "folder", name: "Shared", everyone: "write", rights: {}, actions: ["folder-change"] },
    { kind: "folder", name: "payroll", everyone: "none", rights: { [PERSON.id]: "read" }, actions: ["folder-change"] },
    { kind: "home", name: "jurgen", person: PERSON.id },
    { kind: "login", name: "jurgen", person: PERSON.id, actions: ["password-reset", "password-choose"] },
  ],
  actions: [
    { name: "folder-add", label: "Add a folder", kind: "folder", fields: [NAME, ...ACCESS] },
    { name: "folder-change", label: "Change", kind: "folder", entry: true, fields: ACCESS },
    { name: "folder-quota", label: "Limit the size", kind: "folder", entry: true },
    { name: "folder-rollback", label: "Roll back", kind: "version", entry: true, help: "You can undo the rollback." },
    { name: "folder-files", label: "List the current files", kind: "version", entry: true },
    { name: "version-files", label: "List the files in a version", kind: "version", entry: true },
    { name: "folder-log", label: "Search the change log", kind: "version", entry: true },
    { name: "password-reset", label: "New password", kind: "login", entry: true },
    {
      name: "password-choose",
      label: "Choose a password",
      kind: "login",
      entry: true,
      fields: [{ name: "password", label: "Password", type: "secret", required: true }],
    },
    { name: "import-usb", label: "Copy from a USB disk", kind: "import", fields: [{ name: "disk", label: "Disk", type: "choice" }] },
    { name: "import-repeat", label: "Copy again", kind: "import", entry: true },
    { name: "import-failures", label: "Skipped files", kind: "import", entry: true },
  ],
  jobs: [
    {
      name: "import-1",
      label: "\\\\nas\\office",
      state: "done",
      done: 6 * GIB,
      total: 6 * GIB,
      unit: "bytes",
      failure_count: 2,
      failures: [failure("<b>locked</b>.xlsx")],
      actions: ["import-repeat", "import-failures"],
    },
  ],
};

export function appStatus(recipe: string, forPerson: boolean): AppStatus {
  if (recipe !== "files") return NOTHING;
  return forPerson ? { ...FOLDERS, jobs: [], actions: FOLDERS.actions.filter(({ kind }) => kind === "login") } : FOLDERS;
}
