// One shared folder, subfolder or file: its contents at one time, beside the timeline of its earlier states.
import type { ComponentChildren } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { bytes, dateTime } from "../../lib/format.ts";
import { useRouteQuery } from "../../lib/route.ts";
import { useLoad } from "../../store/hooks.ts";
import { Button, Card, ErrorNote, Facts, FormDialog, Icon, Loading, Note, toast } from "../../ui/index.ts";
import type { Listing } from "../shared/Files.tsx";
import { Opens } from "../shared/Opens.tsx";
import { ChangeLog } from "./ChangeLog.tsx";
import { FileList } from "./FileList.tsx";
import { downloadItem, listItem, useHistory, type View } from "./history.ts";
import { HistoryTimeline } from "./HistoryTimeline.tsx";
import { restoreVerb, RollbackDialog } from "./Rollback.tsx";
import { type Item, itemFields, type State, suggestedState, versionState } from "./states.ts";
import type { App } from "./useApp.ts";
import { offers } from "./versions.ts";

interface Props {
  app: App;
  item: Item;
  link: (item: Item) => string;
}

function Crumbs({ item, link }: Omit<Props, "app">) {
  return (
    <nav class="crumbs" aria-label="Path">
      {["All folders", ...item.slice(0, -1)].map((name, depth) => (
        <span key={depth}>
          <a href={link(item.slice(0, depth))}>
            <bdi>{name}</bdi>
          </a>
          <Icon name="next" />
        </span>
      ))}
    </nav>
  );
}

function Purge({ app, item, onStarted }: { app: App; item: Item; onStarted: () => void }) {
  const purge = async () => {
    const { message } = await app.act("version-purge", itemFields(item)).finally(app.reload);
    if (message) toast(message);
    onStarted();
  };
  const dialog = (close: () => void) => (
    <FormDialog title={`Purge ${item.join("/")}`} action="Purge" danger onClose={close} onSubmit={purge}>
      <Note tone="warn">{offers(app.status, "version-purge")?.help}</Note>
    </FormDialog>
  );
  return (
    <Opens small kind="quiet" icon="trash" dialog={dialog}>
      Purge from all versions
    </Opens>
  );
}

function FileFacts({ file: { size_bytes: size, modified_unix_ms: modified } }: { file: Listing }) {
  return (
    <Facts
      rows={[
        ["Size", bytes(size)],
        ["Last saved", modified > 0 && dateTime(modified)],
      ]}
    />
  );
}

function Earlier({ state, onNow }: { state: State; onNow: (() => void) | undefined }) {
  return (
    <Note>
      You are looking at <strong>{dateTime(state.unixMs)}</strong>.{" "}
      {onNow && (
        <Button small onClick={onNow}>
          Back to now
        </Button>
      )}
    </Note>
  );
}

/** Says why an item cannot be listed. One that is missing is no error, because the timeline leads to it. */
function Unlisted({ view, loaded: { error, reload } }: { view: View; loaded: ReturnType<typeof useLoad> }) {
  if (error === undefined)
    return <Loading text={view.state?.backup ? "Opening the backup. The first folder may take a minute." : "Loading files"} />;
  if (error.code === "not_found")
    return <p>{view.state ? "This did not exist at that time." : "This was renamed, moved or deleted."} Choose an earlier state.</p>;
  return (
    <>
      <ErrorNote error={error} />
      <div class="row">
        <Button small onClick={reload}>
          Try again
        </Button>
      </div>
    </>
  );
}

/** `heading` receives the focus after each step, because the link or button that was used is gone or far away. */
function useFocusAfter(step: string) {
  const heading = useRef<HTMLHeadingElement>(null);
  useEffect(() => {
    heading.current?.focus({ preventScroll: true });
    heading.current?.parentElement?.scrollIntoView({ block: "nearest" });
  }, [step]);
  return heading;
}

function Heading({ item, link, step, children }: Omit<Props, "app"> & { step: string; children: ComponentChildren }) {
  return (
    <header>
      <div>
        <Crumbs item={item} link={link} />
        <h2 ref={useFocusAfter(step)} tabIndex={-1}>
          <bdi>{item.at(-1)}</bdi>
        </h2>
      </div>
      <div class="row">{children}</div>
    </header>
  );
}

/** Loads the item at the chosen time. A recipe that cannot list its current files starts at its newest version. */
function useBrowser(app: App, item: Item) {
  const [chosen, setChosen] = useState<Omit<View, "app">>();
  const hasNow = offers(app.status, "folder-files") !== undefined;
  const jobs = app.status?.jobs.map(({ name, state }) => name + state).join();

  // Requests to the app are queued in this order, and the files matter most.
  const key = JSON.stringify([item, chosen?.state?.id]);
  const loaded = useLoad(chosen || hasNow ? key : null, (signal) => listItem(view, item, "", signal), [chosen ? "" : jobs]);
  const history = useHistory(app, item, jobs);
  const view: View = { app, state: undefined, folder: history.folder, ...chosen };

  const pick = (state: State) => setChosen({ state, folder: history.folder });
  const first = hasNow || chosen ? undefined : suggestedState(history.states);
  useEffect(() => first && pick(first), [first?.id]);

  // A link from the change log names a version. It applies once, so that the timeline can leave it again.
  const [query, setQuery] = useRouteQuery();
  useEffect(() => {
    const version = new URLSearchParams(query).get("version");
    if (!version) return;
    pick(versionState(version));
    setQuery("");
  }, [query]);
  return { view, key, loaded, history, pick, onNow: hasNow ? () => setChosen(undefined) : undefined };
}

export function Browser({ app, item, link }: Props) {
  const { view, key, loaded, history, pick, onNow } = useBrowser(app, item);
  const [restoring, setRestoring] = useState<{ item: Item; isFolder: boolean }>();
  const timeline = useRef<HTMLDivElement>(null);
  const listing = loaded.error?.code === "not_found" ? undefined : loaded.data;
  const isFolder = listing?.type === "folder";

  // A file has nothing to browse, so picking a time goes straight to the question whether to restore it.
  const onPick = (state: State) => {
    pick(state);
    if (listing?.type === "file") setRestoring({ item, isFolder: false });
  };
  const onStarted = () => {
    onNow?.();
    scrollTo(0, 0);
  };

  return (
    <div class="browser">
      <section class="card stack files">
        <Heading item={item} link={link} step={key}>
          {listing && view.state && (
            <Button small kind="primary" onClick={() => setRestoring({ item, isFolder })}>
              {restoreVerb(isFolder)} this {isFolder ? "folder" : "file"}
            </Button>
          )}
          {listing && (
            <Button small icon="download" onClick={() => downloadItem(view, item, isFolder)}>
              Download
            </Button>
          )}
          <ChangeLog app={app} item={item} />
          {isFolder && (
            <span class="narrow-only">
              <Button small icon="clock" onClick={() => timeline.current?.focus()}>
                Earlier states
              </Button>
            </span>
          )}
        </Heading>
        {view.state && <Earlier state={view.state} onNow={onNow} />}
        {!view.state && !onNow && !history.loading && <p>Upgrade the shared folders to see their current files.</p>}
        {(!listing || loaded.error) && (view.state ?? onNow) && <Unlisted view={view} loaded={loaded} />}
        {listing && !isFolder && <FileFacts file={listing} />}
        {listing && isFolder && (
          <FileList
            key={key}
            view={view}
            item={item}
            listing={listing}
            link={link}
            onRestore={(one, folder) => setRestoring({ item: one, isFolder: folder })}
          />
        )}
        {listing && view.state?.version && item.length > 1 && (
          <div class="row">
            <Purge app={app} item={item} onStarted={onStarted} />
          </div>
        )}
      </section>
      <div ref={timeline} tabIndex={-1}>
        <Card title="Earlier states">
          <HistoryTimeline history={history} selected={view.state} onPick={onPick} onNow={onNow} />
        </Card>
      </div>
      {restoring && <RollbackDialog view={view} {...restoring} onStarted={onStarted} onClose={() => setRestoring(undefined)} />}
    </div>
  );
}
