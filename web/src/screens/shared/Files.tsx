import { useEffect, useRef, useState } from "preact/hooks";
import { ApiError, path, request, send, toError } from "../../api/client.ts";
import type { Answer, Having, ListedFile } from "../../api/schema.ts";
import { bytes, count, dateTime } from "../../lib/format.ts";
import { save } from "../../lib/save.ts";
import { useLoad } from "../../store/hooks.ts";
import { Button, ErrorNote, Icon, Loading, Note, Progress, Search } from "../../ui/index.ts";
import { useLifetime, useTask } from "./hooks.ts";

export type Listing = Answer<"backup_files">;

type Checked = Having<Listing, "unreadable" | "omitted">;

interface UnreadableEntries {
  checked: Checked;
  verb: string;
  onRest: () => Promise<void>;
}

interface Props {
  /** The route of a backup or a snapshot, without "/files". For a backup, `destination` is the key of its destination. */
  route: string;
  destination?: string;
  /** The path of a file to show first. */
  start?: string;
  /** The name of the disk's top folder. */
  top: string;
  /** The VM that files are restored to, and the backup or snapshot that `route` refers to. */
  back?: { vm: string; backup?: string; snapshot?: string };
}

/** More rows would slow down the browser. The remaining entries can be found by searching. */
export const ROWS_MAX = 300;
const NAMED_MAX = 10;
/** The API's limit for the search text. The results are filtered in the browser by the full text. */
const SEARCH_BYTES = 80;

export const searchable = (text: string) => text.slice(0, new TextEncoder().encodeInto(text, new Uint8Array(SEARCH_BYTES)).read);
const total = ({ unreadable, omitted }: Checked) => unreadable.length + omitted;
const query = (names: string[], destination?: string) =>
  path`?path=/${names.join("/")}` + (destination === undefined ? "" : path`&place=${destination}`);
const split = (filePath: string) => filePath.split("/").filter(Boolean);
const within = (names: string[], folder: string[]) => folder.every((name, depth) => names[depth] === name);

/** The files whose name contains the text, folders first. */
export const matching = (files: readonly ListedFile[], wanted: string): ListedFile[] =>
  files
    .filter(({ name }) => name.toLowerCase().includes(wanted.toLowerCase()))
    .sort((a, b) => Number(b.type === "folder") - Number(a.type === "folder") || a.name.localeCompare(b.name));

/** Scrolls a box into view when `news` changes, because the button that was pressed may be far below it. */
function useShown(news: unknown) {
  const box = useRef<HTMLDivElement>(null);
  useEffect(() => {
    box.current?.scrollIntoView({ block: "nearest" });
  }, [news]);
  return box;
}

function Unreadable({ checked, verb, onRest }: UnreadableEntries) {
  const lines = checked.unreadable.map((one) => `${one.path}: ${one.message}`);
  const box = useShown(checked);
  return (
    <div class="stack" role="alert" ref={box}>
      <strong>{count(total(checked), "entry", "entries")} in this folder cannot be read.</strong>
      <ul>
        {lines.slice(0, NAMED_MAX).map((line) => (
          <li key={line} class="notes">
            {line}
          </li>
        ))}
      </ul>
      <div class="row">
        <Button small onClick={onRest}>
          {verb} the rest
        </Button>
        <Button small onClick={() => save(new Blob([lines.join("\r\n")]), "unreadable.txt")}>
          Save the full list
        </Button>
      </div>
    </div>
  );
}

export const detail = (entry: ListedFile) =>
  entry.type === "damaged"
    ? "damaged"
    : entry.type === "link"
      ? `link to ${entry.target ?? "?"}`
      : [entry.type === "file" && bytes(entry.size_bytes), entry.modified_unix_ms !== 0 && dateTime(entry.modified_unix_ms)]
          .filter(Boolean)
          .join(", ");

/** `list` first tries with wait=false, so that it can show why it has to wait. */
function useList({ route }: Props) {
  const [waiting, setWaiting] = useState("");
  const list = (asked: string, stop: AbortSignal) =>
    request<Listing>("GET", `${route}/files${asked}&wait=false`, undefined, stop).catch((thrown: unknown) => {
      const { code, message } = toError(thrown);
      if (code !== "busy") throw thrown;
      setWaiting(`Waiting: ${message}.`);
      return request<Listing>("GET", `${route}/files${asked}`, undefined, stop).finally(() => setWaiting(""));
    });
  return { list, waiting };
}

interface RowProps {
  entry: ListedFile;
  /** The folder that contains a search result. */
  where: string | undefined;
  onOpen: () => void;
  onDownload: () => Promise<void>;
  onRestore: (() => Promise<void>) | undefined;
}

function Row({ entry, where, onOpen, onDownload, onRestore }: RowProps) {
  const readable = entry.type === "folder" || entry.type === "file";
  return (
    <li>
      <div>
        {entry.type === "folder" || entry.type === "link" ? (
          <button type="button" class="name" onClick={onOpen}>
            <Icon name={entry.type === "link" ? "next" : "folder"} />
            <bdi>{entry.name}</bdi>
          </button>
        ) : (
          <span class="name">
            <bdi>{entry.name}</bdi>
          </span>
        )}
        <span class="hint notes">
          {where && (
            <>
              in <bdi>{where}</bdi>,{" "}
            </>
          )}
          {entry.message ?? detail(entry)}
        </span>
      </div>
      {readable && onRestore && (
        <Button small label={`Restore ${entry.name}`} onClick={onRestore}>
          Restore
        </Button>
      )}
      {readable && (
        <Button small kind="quiet" label={`Download ${entry.name}`} onClick={onDownload}>
          Download
        </Button>
      )}
    </li>
  );
}

/** Downloads and restores files. If a folder has unreadable entries, `unreadable` lists them and offers to continue without them. */
function useFetch({ route, destination, top, back }: Props, list: ReturnType<typeof useList>["list"]) {
  const [unreadable, setUnreadable] = useState<UnreadableEntries>();
  const [outcome, setOutcome] = useState<{ message?: string; error?: ApiError }>();
  const { task, run } = useTask();
  const signal = useLifetime();
  const offerRest = async (names: string[], skip: number, verb: string, again: (skip: number) => Promise<void>) => {
    const checked = await request<Checked>("GET", `${route}/files${query(names, destination)}&unreadable=true`, undefined, signal).catch(
      () => undefined,
    );
    if (!checked || total(checked) <= skip) return false;
    setUnreadable({ checked, verb, onRest: () => again(total(checked)) });
    return true;
  };
  const download = async (names: string[], folder: boolean, skip = 0): Promise<void> => {
    const name = names.at(-1) ?? top;
    const url = `${route}/download${query(names, destination)}&zip=true${skip > 0 ? `&skip=${skip}` : ""}`;
    await list(query(names, destination), signal);
    try {
      const blob = await (await send("GET", url, undefined, signal)).blob().catch(() => {
        throw new ApiError("io", `The download of ${name} was interrupted. If this happens again, try another backup or snapshot.`);
      });
      save(blob, name + (skip > 0 ? ".incomplete" : "") + (folder ? ".zip" : ""));
    } catch (thrown) {
      if (!folder || !(await offerRest(names, skip, "Download", (more) => download(names, true, more)))) throw thrown;
    }
  };
  const restore = async (names: string[], folder: boolean, skip = 0): Promise<void> => {
    if (!back) return;
    const { vm, ...source } = back;
    setOutcome(undefined);
    try {
      const { result } = await run(path`/v1/vms/${vm}/put-back`, { ...source, place: destination, path: `/${names.join("/")}`, skip });
      setOutcome({ message: result?.message });
    } catch (thrown) {
      const error = toError(thrown);
      if (signal.aborted) throw thrown; // The dialog has been closed, so the button shows the error in a toast.
      if (!(folder && error.code === "corrupt" && (await offerRest(names, skip, "Restore", (more) => restore(names, true, more)))))
        setOutcome({ error });
    }
  };
  const forget = () => {
    setUnreadable(undefined);
    setOutcome(undefined);
  };
  return { lacking: unreadable, outcome, task, download, putBack: restore, forget };
}

function Outcome({ task, outcome }: Pick<ReturnType<typeof useFetch>, "task" | "outcome">) {
  const box = useShown(outcome ?? task?.id);
  if (!task && !outcome) return null;
  return (
    <div class="stack" role="status" ref={box}>
      {task && (
        <Progress label={`${task.text}. This continues if you close the page.`} text={task.done_bytes ? bytes(task.done_bytes) : ""} />
      )}
      {outcome?.message && <Note tone="good">{outcome.message}.</Note>}
      <ErrorNote error={outcome?.error} />
    </div>
  );
}

/** Breadcrumbs. Inside an app's data folder, all the folders above it are collapsed into one button. */
function Crumbs({
  top,
  parts,
  home,
  onOpen,
}: {
  top: string;
  parts: string[];
  home: string[] | undefined;
  onOpen: (names: string[]) => void;
}) {
  const skipped = home && within(parts, home) ? home.length : 0;
  return (
    <nav class="row" aria-label="Folders">
      {[home && skipped === 0 ? "Whole disk" : top, ...parts.slice(skipped)].map((name, depth) => (
        <Button key={depth} small kind="quiet" icon={depth > 0 ? "next" : "disk"} onClick={() => onOpen(parts.slice(0, skipped + depth))}>
          <bdi>{name}</bdi>
        </Button>
      ))}
      {home && (
        <span style={{ marginInlineStart: "auto" }}>
          <Button small kind="quiet" onClick={() => onOpen(skipped > 0 ? [] : home)}>
            {skipped > 0 ? "Whole disk" : "App data"}
          </Button>
        </span>
      )}
    </nav>
  );
}

/** Loads the open folder. The daemon is asked to search only across folders, or when the listing is incomplete. */
function useFolder(
  { route, destination }: Props,
  list: ReturnType<typeof useList>["list"],
  chosen: string[] | undefined,
  wanted: string,
  deep: boolean,
) {
  const root = useLoad(route + query([], destination), (stop) => list(query([], destination), stop));
  const home = root.data?.data === undefined ? undefined : split(root.data.data);
  const parts = chosen ?? home ?? [];
  const here = query(parts, destination);
  const below = useLoad(parts.length > 0 ? route + here : null, (stop) => list(here, stop));
  const { data, error } = parts.length > 0 ? below : root;

  const searches = wanted !== "" && (deep || (data?.omitted ?? 0) > 0);
  const scope = here + (deep ? "&recursive=true" : "");
  const searched = useLoad(
    searches ? route + scope : null,
    async (stop) => ({ wanted, ...(await list(scope + path`&search=${searchable(wanted)}`, stop)) }),
    [wanted],
  );
  const searching = searches && !searched.error && searched.data?.wanted !== wanted;
  const shown = searched.data ?? data;
  return { home, parts, data, error, searched, searching, shown };
}

/** Browses the files in a backup or a snapshot. For an app, it starts in the app's data folder. */
export function Files(props: Props) {
  const { top, back } = props;
  const start = props.start === undefined ? undefined : split(props.start);
  const [chosen, setChosen] = useState(start?.slice(0, -1));
  const [{ wanted, deep }, setSearch] = useState({ wanted: start?.at(-1) ?? "", deep: false });
  const { list, waiting } = useList(props);
  const { lacking: unreadable, outcome, task, download, putBack: restore, forget } = useFetch(props, list);
  const { home, parts, data, error, searched, searching, shown } = useFolder(props, list, chosen, wanted, deep);
  const open = (names: string[]) => {
    setChosen(names);
    setSearch({ wanted: "", deep: false });
    forget();
  };
  const searchAll = (event: Event) => {
    event.preventDefault();
    setSearch({ wanted, deep: true });
  };
  // A link to a file is listed as that file.
  const found = matching(shown?.files ?? (data ? [data] : []), wanted);
  const hidden = Math.max(found.length - ROWS_MAX, 0) + (shown?.omitted ?? 0);
  const row = (entry: ListedFile) => {
    const names = entry.path !== undefined ? split(entry.path) : data?.files ? [...parts, entry.name] : parts;
    const inData = home !== undefined && within(names, home);
    const folder = entry.type === "folder";
    return (
      <Row
        key={entry.path ?? entry.name}
        entry={entry}
        where={entry.path && names.slice(inData ? home.length : 0, -1).join("/")}
        onOpen={() => open(names)}
        onDownload={() => download(names, folder)}
        onRestore={back && inData ? () => restore(names, folder) : undefined}
      />
    );
  };
  return (
    <div class="stack files">
      <Crumbs top={top} parts={parts} home={home} onOpen={open} />
      <ErrorNote error={error ?? searched.error} />
      {unreadable && <Unreadable {...unreadable} />}
      <Outcome task={task} outcome={outcome} />
      {(waiting !== "" || (!data && !error)) && <Loading text={waiting || "Reading the disk. The first folder may take a minute."} />}
      {data?.files && (
        <form class="row" onSubmit={searchAll}>
          <Search label="Find in this folder" value={wanted} onInput={(text) => setSearch({ wanted: text, deep: false })} />
          <Button submit disabled={wanted === ""}>
            {parts.length === 0 || parts.join("/") === home?.join("/") ? "Search all folders" : "Search subfolders"}
          </Button>
        </form>
      )}
      {searching && <Loading text={deep ? "Searching the folders. This may take two minutes." : "Searching the whole folder."} />}
      {shown?.incomplete && (
        <Note tone="warn">Not every folder was searched. Open a folder and search there, or type more of the name.</Note>
      )}
      {data && !searching && found.length === 0 && <p class="muted">Nothing here.</p>}
      <ul class="rows">{found.slice(0, ROWS_MAX).map(row)}</ul>
      {hidden > 0 && <p class="hint">{count(hidden, "more entry", "more entries")} not shown. Search, or download the whole folder.</p>}
    </div>
  );
}
