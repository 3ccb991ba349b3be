import { useState } from "preact/hooks";
import { path, request } from "../../api/client.ts";
import type { Answer, HistoryEntry, Task } from "../../api/schema.ts";
import { useCell } from "../../lib/cell.ts";
import { ago, clock, dateTime, list } from "../../lib/format.ts";
import { href } from "../../lib/route.ts";
import { isDown } from "../../lib/states.ts";
import { useGet, useNow } from "../../store/hooks.ts";
import { imports, isActive } from "../../store/imports.ts";
import { usePool } from "../../store/live.ts";
import { mergeHistory } from "../../store/pool.ts";
import { useMay } from "../../store/session.ts";
import { type Column, Table } from "../../table/Table.tsx";
import type { Filter } from "../../table/view.ts";
import { Badge, Button, Card, Empty, ErrorNote, Loading, Note, Page, Prose, Tabs, TaskProgress } from "../../ui/index.ts";
import { Imports } from "../new/Imports.tsx";
import { actor, dayName, entrySentence, entryText, failureText, type Names, noteOf, resultOf, sentence, withoutApproved } from "./words.ts";
import "./activity.css";

const PAGE_ENTRIES = 100;

type HistoryPage = Answer<"history">;

function Running({ task }: { task: Task }) {
  const now = useNow();
  const { operate } = useMay();
  const pool = usePool();
  const silent = pool.machines.some((machine) => machine.id === task.node_id && isDown(machine));
  const what = sentence({ action: task.kind, subject: task.subject, result: "running" }, pool);
  return (
    <li class={silent ? "task stale" : "task"}>
      <div>
        <strong>{what}</strong>
        <span class="hint">
          {actor(task.who, task.via, task.asked_by)}, {ago(task.created_unix_ms, now)}
        </span>
      </div>
      {silent ? <p class="hint">{task.node} is down, so the progress of this task is unknown.</p> : <TaskProgress task={task} />}
      {task.state === "cancelling" && <Badge tone="busy" word="Cancelling" />}
      {operate && !silent && task.cancellable && task.state === "running" && (
        <Button small label={`Cancel: ${what}`} onClick={() => request("POST", path`/v1/tasks/${task.id}/cancel?node=${task.node_id}`)}>
          Cancel
        </Button>
      )}
    </li>
  );
}

function What({ entry, names }: { entry: HistoryEntry; names: Names }) {
  const text = entrySentence(entry, names);
  const note = noteOf(entry, text);
  const why = failureText(entry);
  return (
    <>
      <strong>{text}</strong>
      {note && <span class="hint">{note}</span>}
      {why && (
        <span class="hint toned bad">
          <Prose text={why} />
        </span>
      )}
    </>
  );
}

const whoOf = ({ who, via, node }: HistoryEntry) => actor(who, via, node);

function historyColumns(names: Names, now: number): Column<HistoryEntry>[] {
  const when = ({ time_unix_ms: time }: HistoryEntry) => (
    <time dateTime={new Date(time).toISOString()}>
      {dayName(time, now)}, {clock(time)}
    </time>
  );
  return [
    { key: "what", title: "What", cell: (entry) => <What entry={entry} names={names} /> },
    { key: "result", title: "Result", sort: (entry) => resultOf(entry).word, cell: (entry) => <Badge {...resultOf(entry)} /> },
    { key: "time", title: "When", sort: (entry) => entry.time_unix_ms, cell: when },
    { key: "who", title: "Who", sort: whoOf, cell: whoOf },
  ];
}

const HISTORY_FILTERS: Filter<HistoryEntry>[] = [
  { key: "result", title: "result", values: (entry) => [resultOf(entry).word] },
  { key: "who", title: "user or device", values: ({ who, via }) => (via === "pool" ? ["PPN (automatic)"] : who ? [who] : []) },
  { key: "machine", title: "machine", values: ({ node }) => [node] },
];

function History() {
  const pool = usePool();
  const now = useNow();
  const [older, setOlder] = useState<{ entries: HistoryEntry[]; last?: HistoryEntry; end: boolean }>({ entries: [], end: false });
  const { data, error } = useGet<HistoryPage>(`/v1/history?limit=${PAGE_ENTRIES}`);
  // Entries from events are merged last, because they are newer than the fetched ones. An approval is final, and its event can be missed.
  const fetched = data?.history ?? [];
  const entries = mergeHistory([], [...older.entries, ...fetched, ...pool.history, ...fetched.filter(({ approved }) => approved)]);
  const loadOlder = async () => {
    // Continue from the last fetched entry, because an event can add a much older entry whose task has just finished.
    const last = older.last ?? data?.history.at(-1);
    // Add one millisecond to include other entries with the same time.
    const { history } = await request<HistoryPage>("GET", `/v1/history?limit=${PAGE_ENTRIES}&before=${(last?.time_unix_ms ?? now) + 1}`);
    setOlder({ entries: [...entries, ...history], last: history.at(-1), end: history.length < PAGE_ENTRIES });
  };
  return (
    <Card title="History">
      <ErrorNote error={error} />
      {data && data.silent.length > 0 && <Note>No response from {list(data.silent)}, so some activity may be missing.</Note>}
      {!data && !error && <Loading />}
      <Table
        noun="entry"
        plural="entries"
        rows={withoutApproved(entries)}
        id={(entry) => entry.id}
        name={(entry) => entrySentence(entry, pool)}
        text={(entry) => entryText(entry, pool)}
        columns={historyColumns(pool, now)}
        filters={HISTORY_FILTERS}
        empty={data && <Empty icon="clock" title="Nothing has happened yet" />}
        onMore={data?.history.length === PAGE_ENTRIES && !older.end ? loadOlder : undefined}
      />
    </Card>
  );
}

type LogEntry = Answer<"log">["entries"][number];

const logText = ({ text, effective }: LogEntry) => (
  <>
    {text} {!effective && <Badge tone="quiet" word="Overruled" />}
  </>
);

const LOG_COLUMNS: Column<LogEntry>[] = [
  { key: "what", title: "What", cell: logText },
  { key: "time", title: "When", sort: (entry) => entry.time_unix_ms, cell: (entry) => <time>{dateTime(entry.time_unix_ms)}</time> },
  { key: "author", title: "Signed by", sort: (entry) => entry.author_name, cell: (entry) => entry.author_name },
];

function SignedLog() {
  const { data, error } = useGet<Answer<"log">>("/v1/log", [usePool().seen["log-entry"]]);
  return (
    <Card title="Signed log">
      <p class="muted">
        This log records who was admitted, with which permissions, and who was revoked. Every machine verifies the signatures.
      </p>
      <ErrorNote error={error} />
      {!data && !error && <Loading />}
      <Table
        noun="entry"
        plural="entries"
        rows={[...(data?.entries ?? [])].reverse()}
        id={(entry) => entry.id}
        name={(entry) => entry.text ?? ""}
        text={(entry) => [entry.text, entry.author_name].join(" ")}
        columns={LOG_COLUMNS}
      />
    </Card>
  );
}

export function Activity({ route }: { route: string[] }) {
  const importing = useCell(imports).filter(isActive);
  const isListedAsImport = ({ kind, subject }: Task) => kind === "import" && importing.some(({ name }) => name === subject);
  const running = usePool().tasks.filter((task) => !task.finished && !isListedAsImport(task));
  const log = route[0] === "log";
  const tabs = [
    { text: "Tasks and history", href: href("activity"), current: !log },
    { text: "Signed log", href: href("activity", "log"), current: log },
  ];
  return (
    <Page title="Activity" lead="Who did what, on all machines.">
      <Tabs label="Activity" tabs={tabs} />
      <div class="stack activity">
        {!log && <Imports />}
        {!log && running.length > 0 && (
          <Card title="Running now">
            <ul class="rows">
              {running.map((task) => (
                <Running key={task.id} task={task} />
              ))}
            </ul>
          </Card>
        )}
        {log ? <SignedLog /> : <History />}
      </div>
    </Page>
  );
}
