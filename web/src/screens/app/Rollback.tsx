// Returns a shared folder or file to a version or a backup, after showing what will change.
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { path } from "../../api/client.ts";
import { bytes, count, dateTime } from "../../lib/format.ts";
import { useLoad } from "../../store/hooks.ts";
import { Button, ErrorNote, FormDialog, Loading, Note, Progress, toast } from "../../ui/index.ts";
import { useTask } from "../shared/hooks.ts";
import { downloadItem, useHistory, type View } from "./history.ts";
import { HistoryTimeline } from "./HistoryTimeline.tsx";
import { type Item, itemFields, onDisk, sourceFields, type State, suggestedState } from "./states.ts";
import type { App } from "./useApp.ts";
import { alarmsOf, loginState, offers } from "./versions.ts";

const CHANGES = [
  ["reverted", "changed file", "will be reverted"],
  ["restored", "missing file", "will be restored"],
  ["removed", "newer file", "will be removed"],
] as const;

type Preview = Record<(typeof CHANGES)[number][0] | "unchanged", number> & {
  incomplete: boolean;
  files?: { path: string; change: string }[];
};

function Changes({ preview }: { preview: Preview }) {
  const kinds = CHANGES.filter(([kind]) => preview[kind] > 0);
  return (
    <div class="stack changes" role="status">
      {kinds.map(([kind, noun, outcome]) => {
        const files = preview.files?.filter(({ change }) => change === kind) ?? [];
        return (
          <details key={kind}>
            <summary>
              {count(preview[kind], noun)} {outcome}
            </summary>
            <ul tabIndex={0}>
              {files.map((file) => (
                <li key={file.path}>
                  <bdi>{file.path}</bdi>
                </li>
              ))}
              {files.length < preview[kind] && <li>and {count(preview[kind] - files.length, "other")}</li>}
            </ul>
          </details>
        );
      })}
      <p class="muted">
        {kinds.length === 0 && "No differences were found. "}
        {count(preview.unchanged, "file")} will stay the same.
      </p>
      {preview.incomplete && <Note tone="warn">Not every file could be compared in time, so more files may change.</Note>}
    </div>
  );
}

function fileOutcome({ reverted, restored, removed }: Preview): string {
  if (removed > 0) return `A folder now has this name. It will be replaced, along with its ${count(removed, "file")}.`;
  if (reverted > 0) return "This replaces the current file.";
  return restored > 0 ? "The file is no longer there, and will be restored." : "The current file has the same contents.";
}

/** A version is previewed at once. A backup must first be fetched into the app, which `fetch` does. */
function usePreview({ app, state, folder }: View, item: Item) {
  const { task, run } = useTask();
  const [fetched, setFetched] = useState<string>();
  const source = state && sourceFields(state);
  const needsFetch = state?.backup !== undefined && fetched !== state.id;
  const { data, error, reload } = useLoad(state && !needsFetch ? state.id : null, (signal) =>
    app.read<Preview>("rollback-preview", item, source ?? {}, signal),
  );

  const fetch = async () => {
    const { id: backup, destination } = state?.backup ?? {};
    setFetched(undefined); // The app keeps only one fetched backup.
    await run(path`/v1/vms/${app.vm.id}/put-back`, { path: onDisk(folder, item), backup, place: destination, stage: source?.backup });
    setFetched(state?.id);
    return "stay";
  };
  return { preview: error ? undefined : data, error, reload, task, fetch: needsFetch ? fetch : undefined };
}

interface Props {
  view: View;
  item: Item;
  isFolder: boolean;
  onClose: () => void;
  onStarted?: () => void;
  children?: ComponentChildren;
}

/** A folder also loses its newer files, which "restore" would not suggest. */
export const restoreVerb = (isFolder: boolean): string => (isFolder ? "Roll back" : "Restore");

export function RollbackDialog({ view, item, isFolder, onClose, onStarted, children }: Props) {
  const { app, state } = view;
  const { preview, error, reload, task, fetch } = usePreview(view, item);
  const rollBack = async () => {
    await app.act("folder-rollback", { ...itemFields(item), ...(state && sourceFields(state)) }).finally(app.reload);
    toast(`${isFolder ? "Rolling back" : "Restoring"} ${item.at(-1) ?? ""}.`);
    onStarted?.();
  };

  const active = alarmsOf(app.status).find(({ name }) => loginState(app.status, name) === "active");
  return (
    <FormDialog
      title={`${restoreVerb(isFolder)} ${item.at(-1) ?? ""}`}
      action={fetch ? "Preview the changes" : restoreVerb(isFolder)}
      danger={isFolder && !fetch}
      disabled={!fetch && !preview}
      onClose={onClose}
      onSubmit={fetch ?? rollBack}
    >
      {active && <Note tone="warn">The login “{active.name}” is not suspended, so it could damage the files again.</Note>}
      {state && (
        <p>
          <bdi class="notes">{item.join("/")}</bdi> returns to how it was on <strong>{dateTime(state.unixMs)}</strong>
          {state.mark && ` (${state.mark.text.toLowerCase()})`}.
        </p>
      )}
      {children}
      {task && <Progress label="Fetching the files from the backup. Keep this dialog open." text={bytes(task.done_bytes ?? 0)} />}
      {state && !fetch && !preview && !error && <Loading text="Comparing with the current files" />}
      <ErrorNote error={error} />
      {preview && (isFolder ? <Changes preview={preview} /> : <p role="status">{fileOutcome(preview)}</p>)}
      {preview && <Note>{offers(app.status, "folder-rollback")?.help}</Note>}
      {(error ?? !isFolder) && (
        <div class="row">
          {error && (
            <Button small onClick={reload}>
              Try again
            </Button>
          )}
          {!isFolder && (
            <Button small onClick={() => downloadItem(view, item, false)}>
              Download it instead
            </Button>
          )}
        </div>
      )}
    </FormDialog>
  );
}

/** Suggests the state from before the mass change, and lets the owner choose another. */
export function AlarmRollback({ app, name, onClose }: { app: App; name: string; onClose: () => void }) {
  const history = useHistory(app, [name]);
  const [picked, setPicked] = useState<State>();
  const state = picked ?? suggestedState(history.states);
  const timeline = <HistoryTimeline history={history} selected={state} onPick={setPicked} />;
  return (
    <RollbackDialog view={{ app, state, folder: history.folder }} item={[name]} isFolder onClose={onClose}>
      {state ? (
        <details class="more">
          <summary>Choose another time</summary>
          <div class="stack">{timeline}</div>
        </details>
      ) : (
        timeline
      )}
    </RollbackDialog>
  );
}
