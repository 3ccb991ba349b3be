// The search in the sidebar. It follows the WAI-ARIA combobox pattern: the focus stays in the field, and the arrow keys select.
import { useEffect, useId, useState } from "preact/hooks";
import type { Answer } from "../../api/schema.ts";
import { count } from "../../lib/format.ts";
import { useGet } from "../../store/hooks.ts";
import { usePool } from "../../store/live.ts";
import { Dialog, ErrorNote, Icon } from "../../ui/index.ts";
import { findResults, type Result, RESULTS_SHOWN } from "./results.ts";
import "./search.css";

const ARROWS: Partial<Record<string, number>> = { ArrowDown: 1, ArrowUp: -1 };

function tally(found: number, loading: boolean): string {
  if (found === 0) return loading ? "Searching…" : "Nothing was found. Try another word.";
  return found > RESULTS_SHOWN ? `Showing ${RESULTS_SHOWN} of ${found} results.` : `${count(found, "result")}.`;
}

function SearchDialog({ onClose }: { onClose: () => void }) {
  const id = useId();
  const [query, setQuery] = useState("");
  const [chosen, setChosen] = useState<string>();
  const people = useGet<Answer<"people">>("/v1/people");
  const found = findResults(usePool(), people.data?.people ?? [], query);
  const shown = found.slice(0, RESULTS_SHOWN);

  // The selection follows its result rather than its position, because the pool can change while the list is open.
  const keyOf = (result: Result) => `${result.href} ${result.name}`;
  const selected = Math.max(shown.map(keyOf).indexOf(chosen ?? ""), 0);
  useEffect(() => document.getElementById(`${id}-${selected}`)?.scrollIntoView({ block: "nearest" }), [id, selected]);

  const onKeyDown = (event: KeyboardEvent) => {
    const step = ARROWS[event.key];
    const target = shown[(selected + (step ?? 0) + shown.length) % shown.length];
    if (target === undefined || event.isComposing || (step === undefined && event.key !== "Enter")) return;

    event.preventDefault();
    setChosen(keyOf(target));
    if (step !== undefined) return;
    location.hash = target.href;
    onClose();
  };

  return (
    <Dialog title="Search" onClose={onClose}>
      <input
        type="text"
        role="combobox"
        aria-label="A VM, machine, person or setting"
        placeholder="A VM, machine, person or setting"
        aria-expanded={shown.length > 0}
        aria-controls={id}
        aria-activedescendant={shown.length > 0 ? `${id}-${selected}` : undefined}
        autocomplete="off"
        autocapitalize="off"
        spellcheck={false}
        value={query}
        onKeyDown={onKeyDown}
        onInput={(event) => {
          setQuery(event.currentTarget.value);
          setChosen(undefined);
        }}
      />
      <div id={id} class="search-results" role="listbox" aria-label="Results" hidden={shown.length === 0}>
        {shown.map((result, at) => (
          <a
            key={keyOf(result)}
            id={`${id}-${at}`}
            role="option"
            aria-selected={at === selected}
            tabIndex={-1}
            href={result.href}
            onClick={onClose}
          >
            <strong>{result.name}</strong> <span class="hint">{result.kind}</span>
          </a>
        ))}
      </div>
      <p class="hint" role="status">
        {tally(found.length, !people.data && !people.error)}
      </p>
      <ErrorNote error={people.error} />
    </Dialog>
  );
}

export function GlobalSearch() {
  const [open, setOpen] = useState(false);
  useEffect(() => {
    // A console that has the focus cancels the event, because Ctrl+K then belongs to the guest.
    const onKeyDown = (event: KeyboardEvent) => {
      const shortcut = (event.ctrlKey || event.metaKey) && !event.altKey && !event.shiftKey && event.key === "k";
      if (!shortcut || event.defaultPrevented || document.querySelector("dialog[open]")) return;
      event.preventDefault();
      setOpen(true);
    };
    addEventListener("keydown", onKeyDown);
    return () => removeEventListener("keydown", onKeyDown);
  }, []);

  return (
    <>
      <button type="button" class="search-opener" aria-keyshortcuts="Control+K Meta+K" onClick={() => setOpen(true)}>
        <Icon name="search" />
        <span>Search</span>
        <kbd aria-hidden="true">Ctrl K</kbd>
      </button>
      {open && <SearchDialog onClose={() => setOpen(false)} />}
    </>
  );
}
