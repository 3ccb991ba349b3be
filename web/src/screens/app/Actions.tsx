// The buttons and forms of the actions that an app offers.
import { useState } from "preact/hooks";
import type { AppAction } from "../../api/schema.ts";
import { Checkbox, FormDialog, Note, Select, TextField, toast } from "../../ui/index.ts";
import { Opens } from "../shared/Opens.tsx";
import {
  accessOptions,
  type ActionField,
  actionsOf,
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
  /** The form's current value of the permission for everyone. */
  everyone: FieldValue | undefined;
  overrides: Permissions | undefined;
  onEdit: (value: FieldValue) => void;
}

const asPermissions = (value: FieldValue | undefined): Permissions => (typeof value === "object" ? value : {});

/** The edit contains only the people whose permission was changed, because the app merges it with the existing permissions. */
function PermissionsInput({ field, initial, edit, people, everyone, overrides, onEdit }: InputProps) {
  const permissions = { ...asPermissions(initial), ...asPermissions(edit) };
  const options = accessOptions(everyone);
  const applying = (id: string) => (options.find(([access]) => access === permissions[id]) ?? options[0])?.[0] ?? "none";
  return (
    <fieldset class="rights">
      <legend>{labelOf(field)}</legend>
      {people.length > 0 && options[0]?.[0] !== "none" && (
        <p class="hint">To give someone less access, first lower the permission for everyone.</p>
      )}
      {[...people]
        .sort((a, b) => a.name.localeCompare(b.name))
        .map(({ id, name }) => (
          <Select
            key={id}
            label={name}
            hint={overrides?.[id] === "none" && SUSPENDED_HINT}
            value={applying(id)}
            options={options}
            onChange={(access) => onEdit({ ...asPermissions(edit), [id]: access })}
          />
        ))}
      <p class="hint">{people.length > 0 ? field.help : "You have not added any people yet. You can give them access later."}</p>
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
