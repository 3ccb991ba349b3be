// The contents of a shared folder at one time, with a search.
import { useState } from "preact/hooks";
import type { ListedFile } from "../../api/schema.ts";
import { count } from "../../lib/format.ts";
import { useLoad } from "../../store/hooks.ts";
import { Button, ErrorNote, Icon, Loading, Note, Search } from "../../ui/index.ts";
import { detail, type Listing, matching, ROWS_MAX } from "../shared/Files.tsx";
import { downloadItem, listItem, type View } from "./history.ts";
import { restoreVerb } from "./Rollback.tsx";
import { type Item, split } from "./states.ts";

interface Props {
  view: View;
  item: Item;
  listing: Listing;
  link: (item: Item) => string;
  onRestore: (item: Item, isFolder: boolean) => void;
}

function Row({ view, item, link, onRestore, file }: Omit<Props, "listing"> & { file: ListedFile }) {
  const own = file.path ? [...item.slice(0, 1), ...split(file.path)] : [...item, file.name];
  const isFolder = file.type === "folder";
  const readable = isFolder || file.type === "file";
  const where = file.path && own.slice(0, -1).join("/");
  const name = (
    <>
      <Icon name={isFolder ? "folder" : "file"} />
      <bdi>{file.name}</bdi>
    </>
  );
  return (
    <li>
      <div>
        {readable ? (
          <a class="name" href={link(own)}>
            {name}
          </a>
        ) : (
          <span class="name">{name}</span>
        )}
        <span class="hint notes">
          {where && (
            <>
              in <bdi>{where}</bdi>,{" "}
            </>
          )}
          {file.message ?? (file.type === "other" ? "a link or a special file" : detail(file))}
        </span>
      </div>
      {readable && view.state && (
        <Button small label={`${restoreVerb(isFolder)} ${file.name}`} onClick={() => onRestore(own, isFolder)}>
          {restoreVerb(isFolder)}
        </Button>
      )}
      {readable && (
        <Button small kind="quiet" icon="download" label={`Download ${file.name}`} onClick={() => downloadItem(view, own, isFolder)} />
      )}
    </li>
  );
}

/** Typing filters the listing. Submitting asks the app, which also finds what the listing had no space for. */
export function FileList({ listing, ...props }: Props) {
  const [{ wanted, deep }, setSearch] = useState({ wanted: "", deep: false });
  const searched = useLoad(deep ? wanted : null, (signal) => listItem(props.view, props.item, wanted, signal));
  const search = (event: Event) => {
    event.preventDefault();
    setSearch({ wanted, deep: true });
    searched.reload();
  };

  const searching = deep && !searched.data && !searched.error;
  const shown = searched.data ?? listing;
  const found = matching(shown.files ?? [], wanted);
  const hidden = Math.max(found.length - ROWS_MAX, 0) + (shown.omitted ?? 0);
  return (
    <>
      <form class="row" role="search" onSubmit={search}>
        <Search label="Find a file" value={wanted} onInput={(text) => setSearch({ wanted: text, deep: false })} />
        {wanted !== "" && <Button submit>Search subfolders</Button>}
      </form>
      <ErrorNote error={searched.error} />
      {searching && <Loading text="Searching the subfolders" />}
      {shown.incomplete && <Note tone="warn">Not every folder could be searched in time. Open a subfolder, and search there.</Note>}
      {!searching && found.length === 0 && <p class="muted">{wanted ? "No name matches." : "This folder is empty."}</p>}
      {found.length > 0 && (
        <ul class="rows" aria-label="Files">
          {found.slice(0, ROWS_MAX).map((file) => (
            <Row key={file.path ?? file.name} {...props} file={file} />
          ))}
        </ul>
      )}
      {hidden > 0 && <p class="hint">{count(hidden, "more entry", "more entries")} not shown. Search, or download the whole folder.</p>}
    </>
  );
}
