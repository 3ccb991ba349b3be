// The table that all lists share. A screen can have one, because its filters and its order are kept in the screen's URL.
import type { ComponentChildren } from "preact";
import { useRef, useState } from "preact/hooks";
import { count } from "../lib/format.ts";
import { useRouteQuery } from "../lib/route.ts";
import { Button, Icon } from "../ui/index.ts";
import type { BulkAction } from "./BulkDialog.tsx";
import { Filters } from "./Filters.tsx";
import { offered, type RowAction, RowActions, type RowEntries } from "./RowActions.tsx";
import { BulkBar, moveBetweenTicks, type Selection, Tick, useSelection } from "./Selection.tsx";
import { arrange, directionOf, formatView, parseView, type Rules, type Sortable, sortedBy, type View } from "./view.ts";
import "./table.css";

/** The number of rows that are drawn at first, and that "Show more" adds. */
const PAGE_ROWS = 100;

export interface Column<T> extends Sortable<T> {
  title: string;
  cell: (row: T) => ComponentChildren;
  /** Hides the column unless the table is at least this wide. */
  from?: "tablet" | "desktop";
}

export interface TableProps<T> extends Rules<T> {
  /** "VM" */
  noun: string;
  plural?: string;
  rows: readonly T[];
  id: (row: T) => string;
  name: (row: T) => string;
  /** The first column is the row's heading. */
  columns: readonly Column<T>[];
  actions?: (row: T) => RowEntries;
  /** Rows can be selected if there is a bulk action. */
  bulk?: readonly BulkAction<T>[];
  /** Replaces the table while there are no rows. */
  empty?: ComponentChildren;
  /** Fetches further rows, if there are any. */
  onMore?: () => Promise<void>;
}

/** The table holds a row's dialog, so that the dialog stays open when the row disappears. */
function useRowDialog<T>({ rows, id, actions }: TableProps<T>) {
  const [opened, setOpened] = useState<{ id: string; action: RowAction }>();
  const open = (row: T, action: RowAction) => setOpened({ id: id(row), action });
  if (opened === undefined) return { open };

  const row = rows.find((one) => id(one) === opened.id);
  const current = offered((row && actions?.(row)) ?? []).find(({ text }) => text === opened.action.text);
  const close = () => setOpened((present) => (present === opened ? undefined : present));
  return { open, dialog: (current ?? opened.action).dialog?.(close) };
}

function Heading<T>({ column, view, onChange }: { column: Column<T>; view: View; onChange: (view: View) => void }) {
  const { key, title, sort, from } = column;
  return (
    <th scope="col" class={from && `from-${from}`} aria-sort={sort && directionOf(view, key)}>
      {sort ? (
        <button type="button" onClick={() => onChange(sortedBy(view, key))}>
          {title}
          <Icon name="down" />
        </button>
      ) : (
        <span>{title}</span>
      )}
    </th>
  );
}

interface HeadProps<T> {
  table: TableProps<T>;
  found: readonly T[];
  plural: string;
  selection: Selection<T> | undefined;
  view: View;
  onChange: (view: View) => void;
}

function Head<T>({ table, found, plural, selection, ...shared }: HeadProps<T>) {
  const number = selection?.rows.length ?? 0;
  return (
    <thead>
      <tr>
        {selection && (
          <td class="tick">
            <Tick
              label={`Select all ${plural}`}
              on={number === found.length}
              some={number > 0}
              onChange={(on) => selection.set(found, on)}
            />
          </td>
        )}
        {table.columns.map((column) => (
          <Heading key={column.key} column={column} {...shared} />
        ))}
        {table.actions && (
          <th scope="col" class="actions">
            <span class="unseen">Actions</span>
          </th>
        )}
      </tr>
    </thead>
  );
}

interface RowProps<T> {
  table: TableProps<T>;
  row: T;
  selection: Selection<T> | undefined;
  onOpen: (row: T, action: RowAction) => void;
}

function Row<T>({ table: { columns, name, actions }, row, selection, onOpen }: RowProps<T>) {
  const [first, ...others] = columns;
  return (
    <tr class={selection?.has(row) ? "selected" : undefined}>
      {selection && (
        <td class="tick">
          <Tick label={`Select ${name(row)}`} on={selection.has(row)} onChange={(on) => selection.set([row], on)} />
        </td>
      )}
      <th scope="row">{first?.cell(row)}</th>
      {others.map(({ key, from, cell }) => (
        <td key={key} class={from && `from-${from}`}>
          {cell(row)}
        </td>
      ))}
      {actions && (
        <td class="actions">
          <RowActions name={name(row)} entries={actions(row)} onOpen={(action) => onOpen(row, action)} />
        </td>
      )}
    </tr>
  );
}

export function Table<T>(table: TableProps<T>) {
  const { rows, id, noun, plural = `${noun}s` } = table;
  const [query, setQuery] = useRouteQuery();
  const [most, setMost] = useState(PAGE_ROWS);
  const element = useRef<HTMLDivElement>(null);
  const view = parseView(query);
  const found = arrange(rows, table, view);
  const selected = useSelection(found, id);
  const { open, dialog } = useRowDialog(table);

  const selection = table.bulk?.length ? selected : undefined;
  const shared = { view, onChange: (changed: View) => setQuery(formatView(changed)) };
  // A button that removes itself passes the focus to the table.
  const focus = () => element.current?.focus({ preventScroll: true });
  const showMore = () => {
    setMost(most + PAGE_ROWS);
    return found.length < most + PAGE_ROWS ? table.onMore?.() : undefined;
  };

  return (
    <div class="listing" ref={element} tabIndex={-1}>
      {rows.length === 0 && table.empty}
      {rows.length > 0 && (
        <Filters {...shared} rules={table} rows={rows} noun={noun} plural={plural} found={found.length} onClear={focus} />
      )}
      {selection && <BulkBar table={table} selection={selection} onDone={focus} />}
      {rows.length > 0 && found.length === 0 && <p class="muted">No {plural} match the search and the filters.</p>}
      {found.length > 0 && (
        <table aria-label={`List of ${plural}`} class={selection ? "selectable" : undefined} onKeyDown={moveBetweenTicks}>
          <Head table={table} found={found} plural={plural} selection={selection} {...shared} />
          <tbody>
            {found.slice(0, most).map((row) => (
              <Row key={id(row)} table={table} row={row} selection={selection} onOpen={open} />
            ))}
          </tbody>
        </table>
      )}
      {(found.length > most || table.onMore) && (
        <div class="row">
          <Button onClick={showMore}>Show more</Button>
          {!table.onMore && <span class="hint">{`${most} of ${count(found.length, noun, plural)}`}</span>}
        </div>
      )}
      {dialog}
    </div>
  );
}
