import { useState } from "preact/hooks";
import { ApiError, path, send } from "../../api/client";
import { bytes, count, dateTime } from "../../lib/format";
import { useGet } from "../../store/hooks";
import { Button, ErrorNote, Icon, Loading, Search } from "../../ui";
import { useLifetime } from "./hooks";

interface Entry {
  name: string;
  type: "folder" | "file" | "link" | "other" | "damaged";
  size_bytes: number;
  modified_unix_ms: number;
  target?: string;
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
/** The browser has begun to save the file by then. */
const SAVE_MS = 60_000;

const detail = (entry: Entry) =>
  entry.type === "damaged" ? "damaged"
  : entry.type === "link" ? `link to ${entry.target ?? "?"}`
  : [entry.type === "file" && bytes(entry.size_bytes), entry.modified_unix_ms !== 0 && dateTime(entry.modified_unix_ms)].filter(Boolean).join(", ");

/** Browses the files of a backup or a snapshot. */
export function Files({ route, place, top }: Props) {
  const [parts, setParts] = useState<string[]>([]);
  const [wanted, setWanted] = useState("");
  const signal = useLifetime();
  const query = (names: string[]) => path`?path=/${names.join("/")}` + (place === undefined ? "" : path`&place=${place}`);
  const { data, error } = useGet<Entry & { files?: Entry[]; omitted?: number }>(`${route}/files${query(parts)}`);
  const open = (names: string[]) => {
    setParts(names);
    setWanted("");
  };
  const download = async (names: string[], folder: boolean) => {
    const blob = await (await send("GET", `${route}/download${query(names)}&zip=true`, undefined, signal)).blob().catch(() => {
      throw new ApiError("io", "The download broke off. If that happens again, download fewer files, or try another backup or snapshot.");
    });
    const link = Object.assign(document.createElement("a"), { href: URL.createObjectURL(blob), download: (names.at(-1) ?? top) + (folder ? ".zip" : "") });
    link.click();
    setTimeout(() => URL.revokeObjectURL(link.href), SAVE_MS);
  };
  // A link to a file is listed as that file.
  const all = data?.files ?? (data ? [data] : []);
  const pathOf = (entry: Entry) => (data?.files ? [...parts, entry.name] : parts);
  const found = all.filter(({ name }) => name.toLowerCase().includes(wanted.toLowerCase()))
    .sort((a, b) => Number(b.type === "folder") - Number(a.type === "folder") || a.name.localeCompare(b.name));
  const hidden = Math.max(found.length - ROWS_MAX, 0) + (data?.omitted ?? 0);
  return (
    <div class="stack files">
      <nav class="row" aria-label="Folders">
        {[top, ...parts].map((name, depth) => (
          <Button key={depth} small kind="quiet" icon={depth > 0 ? "next" : "disk"} onClick={() => open(parts.slice(0, depth))}><bdi>{name}</bdi></Button>
        ))}
      </nav>
      <ErrorNote error={error} />
      {!data && !error && <Loading text="Reading the disk. The first folder may take a minute." />}
      {all.length > 10 && <Search label="Find in this folder" value={wanted} onInput={setWanted} />}
      {data && found.length === 0 && <p class="muted">Nothing here.</p>}
      <ul class="rows">
        {found.slice(0, ROWS_MAX).map((entry) => (
          <li key={entry.name}>
            <div>
              {entry.type === "folder" || entry.type === "link"
                ? <button type="button" class="name" onClick={() => open(pathOf(entry))}><Icon name={entry.type === "link" ? "next" : "folder"} /><bdi>{entry.name}</bdi></button>
                : <span class="name"><bdi>{entry.name}</bdi></span>}
              <span class="hint">{detail(entry)}</span>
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
