// Searches who created, changed, renamed or deleted files, and leads from each entry to the version before it.
import { useState } from "preact/hooks";
import { ApiError } from "../../api/client.ts";
import { capital } from "../../lib/format.ts";
import { href } from "../../lib/route.ts";
import { useLoad } from "../../store/hooks.ts";
import { usePool } from "../../store/live.ts";
import { findVm, vmKey } from "../../store/pool.ts";
import { Button, Dialog, ErrorNote, Loading, Note, Select, TextField } from "../../ui/index.ts";
import { Opens } from "../shared/Opens.tsx";
import { CHANGE_OPTIONS, type Filter, gapPeriod, logOptions, NO_FILTER, textOf, timeOf, versionBefore } from "./changes.ts";
import { type Item, itemFields, type ReadOptions } from "./states.ts";
import type { Entry } from "./status.ts";
import type { App } from "./useApp.ts";
import { offers } from "./versions.ts";

interface Props {
  app: App;
  /** An empty item stands for all folders. */
  item?: Item;
  login?: string;
}

interface LogPage {
  entries: Entry[];
  next?: string;
  message?: string;
}

/** A machine on 0.6.0 passes this action on only as a POST. */
function readLog(app: App, item: Item, options: ReadOptions, signal: AbortSignal): Promise<LogPage> {
  return app.read<LogPage>("folder-log", item, options, signal).catch((thrown: unknown) => {
    if (!(thrown instanceof ApiError) || thrown.code !== "invalid") throw thrown;
    return app.act<LogPage>("folder-log", { ...itemFields(item), ...options });
  });
}

function Row({ entry, vm, onLeave }: { entry: Entry; vm: string; onLeave: () => void }) {
  if (entry.kind === "gap")
    return (
      <li>
        <div>
          <span class="muted">{textOf(entry, "note")}</span>
          <span class="hint">{gapPeriod(entry)}</span>
        </div>
      </li>
    );

  const [before, to] = [versionBefore(entry), textOf(entry, "to")];
  return (
    <li>
      <div>
        <strong>
          <bdi>{entry.name}</bdi>
        </strong>
        <span class="hint">
          {capital(entry.kind)} {to && "to "}
          {to && <bdi>{to}</bdi>} by {textOf(entry, "login")} · {timeOf(entry, "time")}
        </span>
      </div>
      {before && (
        <a href={`${href("folders", vm, ...before.item)}?version=${encodeURIComponent(before.version)}`} onClick={onLeave}>
          Version before
        </a>
      )}
    </li>
  );
}

function SearchForm({ app, initial, onSearch }: { app: App; initial: Filter; onSearch: (filter: Filter) => void }) {
  const [filter, setFilter] = useState(initial);
  const edit = (key: keyof Filter) => (value: string) => setFilter((old) => ({ ...old, [key]: value }));
  const logins = new Set([initial.login, ...(app.status?.entries ?? []).filter(({ kind }) => kind === "login").map(({ name }) => name)]);
  const loginOptions = [...logins.add("")].sort().map((name) => [name, name || "Any login"] as const);
  const submit = (event: Event) => {
    event.preventDefault();
    onSearch(filter);
  };
  return (
    <form class="log-search" role="search" onSubmit={submit}>
      <TextField label="Part of a name" value={filter.search} onInput={edit("search")} />
      <Select label="Login" value={filter.login} options={loginOptions} onChange={edit("login")} />
      <Select<string> label="Change" value={filter.change} options={CHANGE_OPTIONS} onChange={edit("change")} />
      <TextField label="From" type="datetime-local" value={filter.since} onInput={edit("since")} />
      <TextField label="Until" type="datetime-local" value={filter.until} onInput={edit("until")} />
      <Button submit kind="primary">
        Search
      </Button>
    </form>
  );
}

function LogDialog({ app, item = [], login = "", onClose }: Props & { onClose: () => void }) {
  const pool = usePool();
  const vm = findVm(pool, app.vm.id);
  // `newer` has the entries of the pages before the one at `cursor`.
  const [asked, setAsked] = useState<{ filter: Filter; cursor?: string; newer: Entry[] }>({ filter: { ...NO_FILTER, login }, newer: [] });
  const options = logOptions(asked.filter, asked.cursor);
  const { data, error, reload } = useLoad(JSON.stringify(options), (signal) => readLog(app, item, options, signal));
  const entries = [...asked.newer, ...(data?.entries ?? [])];

  const search = (filter: Filter) => {
    if (JSON.stringify(logOptions(filter)) === JSON.stringify(options)) reload();
    setAsked({ filter, newer: [] });
  };
  return (
    <Dialog wide title={`Changes in ${item.join("/") || "all folders"}`} onClose={onClose}>
      <SearchForm app={app} initial={asked.filter} onSearch={search} />
      {data?.message && <Note tone="warn">{data.message}</Note>}
      {data && entries.every(({ kind }) => kind === "gap") && (
        <p class="muted">No recorded change matches. A subfolder that was moved or renamed has one entry, under its own name.</p>
      )}
      {entries.length > 0 && (
        <ul class="rows log-entries" aria-label="Changes">
          {entries.map((entry, at) => (
            <Row key={at} entry={entry} vm={vm ? vmKey(pool, vm) : app.vm.id} onLeave={onClose} />
          ))}
        </ul>
      )}
      <ErrorNote error={error} />
      {!data && !error && <Loading text="Searching the change log" />}
      {data?.next && (
        <div class="row">
          <Button onClick={() => setAsked({ ...asked, cursor: data.next, newer: entries })}>Show older changes</Button>
        </div>
      )}
    </Dialog>
  );
}

/** Shared folders without a log show their upgrade instead of this button. */
export function ChangeLog(props: Props) {
  if (!offers(props.app.status, "folder-log")) return null;
  return (
    <Opens small dialog={(close) => <LogDialog {...props} onClose={close} />}>
      Change log
    </Opens>
  );
}
