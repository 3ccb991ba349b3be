// The buttons and forms of the actions that an app offers.
import { useState } from "preact/hooks";
import type { AppAction } from "../../api/schema.ts";
import { Checkbox, FormDialog, Note, Select, TextField, toast } from "../../ui/index.ts";
import { throughTeams } from "../people/access.ts";
import { Opens } from "../shared/Opens.tsx";
import {
  accessOptions,
  type ActionField,
  actionsOf,
  type AppStatus,
  askedFields,
  choiceOptions,
  defaultValue,
  type Entry,
  fieldsToSend,
  type FieldValue,
  type FieldValues,
  type Job,
  labelOf,
  type Named,
  presentValue,
  type Permissions,
  SUSPENDED_HINT,
} from "./status.ts";
import type { App } from "./useApp.ts";

interface InputProps {
  field: ActionField;
  initial: FieldValue;
  edit: FieldValue | undefined;
  people: Named[];
  teams: NonNullable<AppStatus["teams"]>;
  /** The form's current value of the permission for everyone. */
  everyone: FieldValue | undefined;
  overrides: Permissions | undefined;
  onEdit: (value: FieldValue) => void;
}

const asPermissions = (value: FieldValue | undefined): Permissions => (typeof value === "object" ? value : {});

/** The edit contains only the people whose permission was changed, because the app merges it with the existing permissions. */
function PermissionsInput({ field, initial, edit, people, teams, everyone, overrides, onEdit }: InputProps) {
  const permissions = { ...asPermissions(initial), ...asPermissions(edit) };
  const options = accessOptions(everyone);
  const applying = (id: string) => (options.find(([access]) => access === permissions[id]) ?? options[0])?.[0] ?? "none";
  const byName = (named: Named[]) => [...named].sort((a, b) => a.name.localeCompare(b.name));
  const rows = [...byName(field.teams ? teams : []).map(({ id, name }) => ({ id, name: `Team ${name}` })), ...byName(people)];
  const hintFor = (id: string) => {
    if (overrides?.[id] === "none") return SUSPENDED_HINT;
    const giving = teams.filter((team) => team.members.includes(id) && (permissions[team.id] ?? "none") !== "none");
    return giving.length > 0 && `Also has access ${throughTeams(giving.map(({ name }) => name))}.`;
  };
  return (
    <fieldset class="rights">
      <legend>{labelOf(field)}</legend>
      {people.length > 0 && options[0]?.[0] !== "none" && (
        <p class="hint">To give someone less access, first lower the permission for everyone.</p>
      )}
      {rows.map(({ id, name }) => (
        <Select
          key={id}
          label={name}
          hint={hintFor(id)}
          value={applying(id)}
          options={options}
          onChange={(access) => onEdit({ ...asPermissions(edit), [id]: access })}
        />
      ))}
      <p class="hint">{rows.length > 0 ? field.help : "You have not added any people yet. You can give them access later."}</p>
    </fieldset>
  );
}

function Input(props: InputProps) {
  const { field, initial, edit: value = initial, onEdit } = props;
  const { type, help, required, choose } = field;
  const label = labelOf(field);
  if (type === "rights") return <PermissionsInput {...props} />;
  if (type === "flag") return <Checkbox label={label} hint={help} checked={value === true} onChange={onEdit} />;
  const shared = { label, hint: help, value: typeof value === "object" ? "" : String(value) };
  if (type === "choice")
    return <Select {...shared} prompt={choose ? "Choose…" : undefined} options={choiceOptions(field)} onChange={onEdit} />;
  return <TextField {...shared} type={type === "secret" ? "password" : "text"} required={required} onInput={onEdit} />;
}

export interface ActionProps {
  app: App;
  action: AppAction;
  subject?: Entry | Job;
  onDone?: () => void;
}

const titleOf = ({ action, subject }: ActionProps) =>
  subject ? `${labelOf(action)}: ${"state" in subject ? labelOf(subject) : subject.name}` : labelOf(action);

export function ActionDialog(props: ActionProps & { onClose: () => void }) {
  const { app, action, subject, onDone, onClose } = props;
  const [edits, setEdits] = useState<FieldValues>({});
  const entry = subject && !("state" in subject) ? subject : undefined;
  const submit = async () => {
    // Reload even after an error, because the action may have succeeded although its response was lost.
    const { message } = await app.act(action.name, fieldsToSend(action, edits, subject)).finally(app.reload);
    if (message) toast(message);
    onDone?.();
  };
  return (
    <FormDialog title={titleOf(props)} action={labelOf(action)} danger={action.danger} onClose={onClose} onSubmit={submit}>
      {action.help && (action.danger ? <Note tone="warn">{action.help}</Note> : <p class="muted">{action.help}</p>)}
      {askedFields(action, subject).map((field) => (
        <Input
          key={field.name}
          field={field}
          initial={presentValue(field, subject) ?? defaultValue(field)}
          edit={edits[field.name]}
          people={app.status?.people ?? []}
          teams={app.status?.teams ?? []}
          everyone={edits.everyone ?? entry?.everyone}
          overrides={entry?.overrides}
          onEdit={(value) => setEdits((old) => ({ ...old, [field.name]: value }))}
        />
      ))}
    </FormDialog>
  );
}

export function ActionButton(props: ActionProps) {
  const dialog = (close: () => void) => <ActionDialog {...props} onClose={close} />;
  return (
    <Opens small kind={props.action.danger ? "quiet" : "plain"} label={titleOf(props)} dialog={dialog}>
      {labelOf(props.action)}
    </Opens>
  );
}

/** The buttons of an entry or a job. */
export function ActionsOf({ app, subject, onDone }: { app: App; subject: Entry | Job; onDone?: () => void }) {
  const actions = app.status ? actionsOf(app.status, subject) : [];
  return (
    <>
      {actions.map((action) => (
        <ActionButton key={action.name} app={app} action={action} subject={subject} onDone={onDone} />
      ))}
    </>
  );
}
