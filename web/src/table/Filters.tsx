// The search field and the filters above a table.
import { useRef } from "preact/hooks";
import { count } from "../lib/format.ts";
import { Button, Search } from "../ui/index.ts";
import { choose, chosenOf, type Filter, isFiltered, optionsOf, type Rules, unfiltered, type View } from "./view.ts";

/** A shorter list can be read at a glance, so it has no search field and no menus. */
const CONTROLS_FROM = 6;

interface Shared<T> {
  rows: readonly T[];
  view: View;
  onChange: (view: View) => void;
}

function OneOf<T>({ filter, rows, view, onChange }: Shared<T> & { filter: Filter<T> }) {
  const options = optionsOf(rows, filter, view);
  const [chosen = ""] = chosenOf(view, filter.key);
  if (options.length < 2 && chosen === "") return null;

  return (
    <select
      aria-label={`Filter by ${filter.title}`}
      class={chosen ? "chosen" : undefined}
      value={chosen}
      onChange={({ currentTarget }) => onChange(choose(view, filter.key, [currentTarget.value]))}
    >
      <option value="">Any {filter.title}</option>
      {options.map((option) => (
        <option key={option} value={option}>
          {option}
        </option>
      ))}
    </select>
  );
}

function SomeOf<T>({ filter, rows, view, onChange }: Shared<T> & { filter: Filter<T> }) {
  const options = optionsOf(rows, filter, view);
  const chosen = chosenOf(view, filter.key);
  const toggled = (value: string) => (chosen.includes(value) ? chosen.filter((other) => other !== value) : [...chosen, value]);
  if (options.length === 0) return null;

  return (
    <div class="tags" role="group" aria-label={`Filter by ${filter.title}`}>
      <span class="hint">Filter by {filter.title}</span>
      {options.map((option) => (
        <button
          key={option}
          type="button"
          class="tag"
          aria-pressed={chosen.includes(option)}
          onClick={() => onChange(choose(view, filter.key, toggled(option)))}
        >
          {option}
        </button>
      ))}
    </div>
  );
}

interface Props<T> extends Shared<T> {
  rules: Rules<T>;
  /** "VMs" */
  plural: string;
  noun: string;
  found: number;
  onClear: () => void;
}

export function Filters<T>({ rules, noun, plural, found, onClear, ...shared }: Props<T>) {
  const { rows, view, onChange } = shared;
  const { filters = [] } = rules;
  const filtered = isFiltered(view, rules);
  // Once shown, the controls stay, because one of them may have the focus.
  const shown = useRef(false);
  shown.current ||= rows.length >= CONTROLS_FROM || filtered;
  const clear = () => {
    onChange(unfiltered(view));
    onClear();
  };

  return (
    <>
      {shown.current && (
        <div class="row filters">
          <Search label={`Search ${plural}`} value={view.query} onInput={(query) => onChange({ ...view, query })} />
          {filters.map((filter) => !filter.many && <OneOf key={filter.key} filter={filter} {...shared} />)}
          {filtered && (
            <Button small kind="quiet" onClick={clear}>
              Clear filters
            </Button>
          )}
          <span class="hint" role="status">
            {filtered && `${count(found, noun, plural)} found`}
          </span>
        </div>
      )}
      {filters.map((filter) => filter.many && <SomeOf key={filter.key} filter={filter} {...shared} />)}
    </>
  );
}
