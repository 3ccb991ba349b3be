// Selects rows, and offers the bulk actions for them.
import { useState } from "preact/hooks";
import { Button } from "../ui/index.ts";
import { type BulkAction, BulkDialog } from "./BulkDialog.tsx";

export interface Selection<T> {
  /** Only rows that pass the filters count, so that an action never affects a row that the filters hide. */
  rows: readonly T[];
  has: (row: T) => boolean;
  set: (rows: readonly T[], on: boolean) => void;
  clear: () => void;
}

export function useSelection<T>(found: readonly T[], id: (row: T) => string): Selection<T> {
  const [ids, setIds] = useState<ReadonlySet<string>>(new Set());
  const has = (row: T) => ids.has(id(row));
  const set = (rows: readonly T[], on: boolean) => {
    const changed = new Set(rows.map(id));
    setIds((old) => new Set(on ? [...old, ...changed] : [...old].filter((one) => !changed.has(one))));
  };
  return { rows: found.filter(has), has, set, clear: () => setIds(new Set()) };
}

export function Tick({ label, on, some, onChange }: { label: string; on: boolean; some?: boolean; onChange: (on: boolean) => void }) {
  return (
    <label>
      <input
        type="checkbox"
        aria-label={label}
        checked={on}
        indeterminate={some === true && !on}
        onChange={({ currentTarget }) => onChange(currentTarget.checked)}
      />
    </label>
  );
}

interface BarProps<T> {
  table: { bulk?: readonly BulkAction<T>[]; noun: string; name: (row: T) => string };
  selection: Selection<T>;
  /** Called when the bar has removed the control that had the focus. */
  onDone: () => void;
}

export function BulkBar<T>({ table: { bulk = [], noun, name }, selection, onDone }: BarProps<T>) {
  const [chosen, setChosen] = useState<string>();
  const action = bulk.find(({ text }) => text === chosen);
  const close = () => {
    setChosen(undefined);
    if (selection.rows.length === 0) queueMicrotask(onDone);
  };
  const clear = () => {
    selection.clear();
    onDone();
  };

  return (
    <>
      {selection.rows.length > 0 && (
        <div class="row bulk" role="group" aria-label="Actions for the selection">
          <strong role="status">{selection.rows.length} selected</strong>
          {bulk.map(({ text, icon }) => (
            <Button key={text} small icon={icon} onClick={() => setChosen(text)}>
              {text}
            </Button>
          ))}
          <Button small kind="quiet" icon="close" label="Clear the selection" onClick={clear} />
        </div>
      )}
      {action && <BulkDialog action={action} rows={selection.rows} noun={noun} name={name} onStart={selection.clear} onClose={close} />}
    </>
  );
}

/** The up and down arrow keys move between the rows' checkboxes, which saves tabbing through each row. */
export function moveBetweenTicks(event: KeyboardEvent & { currentTarget: HTMLElement }): void {
  const step = event.key === "ArrowDown" ? 1 : event.key === "ArrowUp" ? -1 : 0;
  if (step === 0) return;

  const ticks = [...event.currentTarget.querySelectorAll<HTMLElement>(".tick input")];
  const at = ticks.findIndex((tick) => tick === event.target);
  if (at < 0) return;

  event.preventDefault();
  ticks[at + step]?.focus();
}
