import { useEffect, useRef, useState } from "preact/hooks";
import { ApiError, path, request, send, toError } from "../../api/client";
import { bytes, count, dateTime } from "../../lib/format";
import { save } from "../../lib/save";
import { useLoad } from "../../store/hooks";
import { Button, ErrorNote, Icon, Loading, Search } from "../../ui";
import { useLifetime } from "./hooks";

interface Entry {
  name: string;
  type: "folder" | "file" | "link" | "other" | "damaged";
  size_bytes: number;
  modified_unix_ms: number;
  target?: string;
  /** Why it does not come back whole. */
  message?: string;
}

type Listing = Entry & { files?: Entry[]; omitted?: number };

interface Checked {
  unreadable: { path: string; message: string }[];
  omitted: number;
}

interface Props {
  /** The route of a backup or a snapshot, without its last word, and the key of a backup's place. */
  route: string;
  place?: string;
  /** The name of the disk's top folder. */
  top: string;
}

/** More rows would make the page slow. The search finds the others. */
const ROWS_MAX = 300;
const NAMED_MAX = 10;
/** The API takes no longer parameter. The page itself looks for the rest of the text. */
const SEARCH_BYTES = 80;

const searchable = (text: string) => text.slice(0, new TextEncoder().encodeInto(text, new Uint8Array(SEARCH_BYTES)).read);
const total = ({ unreadable, omitted }: Checked) => unreadable.length + omitted;

function Unreadable({ checked, onRest }: { checked: Checked; onRest: () => Promise<void> }) {
  const lines = checked.unreadable.map((one) => `${one.path}: ${one.message}`);
  const box = useRef<HTMLDivElement>(null);
  useEffect(() => {
    box.current?.scrollIntoView({ block: "nearest" });
  }, [checked]);
  return (
    <div class="stack" role="alert" ref={box}>
      <strong>{count(total(checked), "entry", "entries")} of that folder cannot be read.</strong>
      <ul>{lines.slice(0, NAMED_MAX).map((line) => <li key={line} class="notes">{line}</li>)}</ul>
      <div class="row">
        <Button small onClick={onRest}>Download the rest</Button>
        <Button small onClick={() => save(new Blob([lines.join("\r\n")]), "unreadable.txt")}>Save the whole list</Button>
      </div>
    </div>
  );
}

const detail = (entry: Entry) =>
  entry.type === "damaged" ? "damaged"
  : entry.type === "link" ? `link to ${entry.target ?? "?"}`
  : [entry.type === "file" && bytes(entry.size_bytes), entry.modified_unix_ms !== 0 && dateTime(entry.modified_unix_ms)].filter(Boolean).join(", ");

/** `list` first asks without waiting, to learn what it would wait for. An older node calls that invalid. */
function useList(route: string) {
  const [waiting, setWaiting] = useState("");
  const list = (asked: string, stop: AbortSignal) =>
    request<Listing>("GET", `${route}/files${asked}&wait=false`, undefined, stop).catch((thrown: unknown) => {
      const { code, message } = toError(thrown);
      if (code !== "busy" && code !== "invalid") throw thrown;
      if (code === "busy") setWaiting(`Waiting: ${message}.`);
      return request<Listing>("GET", `${route}/files${asked}`, undefined, stop).finally(() => setWaiting(""));
    });
  return { list, waiting };
}

/** Browses the files of a backup or a snapshot. */
export function Files({ route, place, top }: Props) {
  const [parts, setParts] = useState<string[]>([]);
  const [wanted, setWanted] = useState("");
  const { list, waiting } = useList(route);
  const [lacking, setLacking] = useState<{ names: string[]; checked: Checked }>();
  const signal = useLifetime();
  const query = (names: string[]) => path`?path=/${names.join("/")}` + (place === undefined ? "" : path`&place=${place}`);
  const { data, error } = useLoad(route + query(parts), (stop) => list(query(parts), stop));
  const searches = wanted !== "" && (data?.omitted ?? 0) > 0;
  const searched = useLoad(searches ? route + query(parts) : null,
    async (stop) => ({ wanted, ...(await list(query(parts) + path`&search=${searchable(wanted)}`, stop)) }), [wanted]);
  const searching = searches && !searched.error && searched.data?.wanted !== wanted;
  const shown = searched.data ?? data;
  const open = (names: string[]) => {
    setParts(names);
    setWanted("");
    setLacking(undefined);
  };
  const download = async (names: string[], folder: boolean, skip = 0) => {
    const name = names.at(-1) ?? top;
    await list(query(names), signal);
    try {
      const blob = await (await send("GET", `${route}/download${query(names)}&zip=true${skip > 0 ? `&skip=${skip}` : ""}`, undefined, signal)).blob().catch(() => {
        throw new ApiError("io", `The download of ${name} broke off. If that happens again, try another backup or snapshot.`);
      });
      save(blob, name + (skip > 0 ? ".incomplete" : "") + (folder ? ".zip" : ""));
    } catch (thrown) {
      const checked = folder && await request<Checked>("GET", `${route}/files${query(names)}&unreadable=true`, undefined, signal).catch(() => undefined);
      if (!checked || total(checked) <= skip) throw thrown;
      setLacking({ names, checked });
    }
  };
  // A link to a file is listed as that file.
  const all = shown?.files ?? (data ? [data] : []);
  const pathOf = (entry: Entry) => (data?.files ? [...parts, entry.name] : parts);
  const found = all.filter(({ name }) => name.toLowerCase().includes(wanted.toLowerCase()))
    .sort((a, b) => Number(b.type === "folder") - Number(a.type === "folder") || a.name.localeCompare(b.name));
  const hidden = Math.max(found.length - ROWS_MAX, 0) + (shown?.omitted ?? 0);
  return (
    <div class="stack files">
      <nav class="row" aria-label="Folders">
        {[top, ...parts].map((name, depth) => (
          <Button key={depth} small kind="quiet" icon={depth > 0 ? "next" : "disk"} onClick={() => open(parts.slice(0, depth))}><bdi>{name}</bdi></Button>
        ))}
      </nav>
      <ErrorNote error={error ?? searched.error} />
      {lacking && <Unreadable checked={lacking.checked} onRest={() => download(lacking.names, true, total(lacking.checked))} />}
      {(waiting !== "" || (!data && !error)) && <Loading text={waiting || "Reading the disk. The first folder may take a minute."} />}
      {(data?.files?.length ?? 0) > 10 && <Search label="Find in this folder" value={wanted} onInput={setWanted} />}
      {searching && <Loading text="Searching the whole folder." />}
      {data && !searching && found.length === 0 && <p class="muted">Nothing here.</p>}
      <ul class="rows">
        {found.slice(0, ROWS_MAX).map((entry) => (
          <li key={entry.name}>
            <div>
              {entry.type === "folder" || entry.type === "link"
                ? <button type="button" class="name" onClick={() => open(pathOf(entry))}><Icon name={entry.type === "link" ? "next" : "folder"} /><bdi>{entry.name}</bdi></button>
                : <span class="name"><bdi>{entry.name}</bdi></span>}
              <span class="hint">{entry.message ?? detail(entry)}</span>
            </div>
            {(entry.type === "folder" || entry.type === "file") && (
              <Button small kind="quiet" label={`Download ${entry.name}`} onClick={() => download(pathOf(entry), entry.type === "folder")}>Download</Button>
            )}
          </li>
        ))}
      </ul>
      {hidden > 0 && <p class="hint">{count(hidden, "more entry", "more entries")} not shown. Search, or download the whole folder.</p>}
    </div>
  );
}
