// Confirms a bulk action, runs it, and reports the result for each row.
import type { ComponentChildren } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { toError } from "../api/client.ts";
import { count, list } from "../lib/format.ts";
import type { Shown } from "../lib/states.ts";
import { Badge, Button, Dialog, FormDialog, type IconName, Note, Prose, toast } from "../ui/index.ts";
import { type Outcome, summary } from "./batch.ts";

const NAMES_MAX = 12;

export interface BulkAction<T> {
  /** "Start" */
  text: string;
  /** "Started" */
  done: string;
  icon?: IconName;
  /** Explains the action before it runs. An action without this runs immediately. */
  confirm?: ComponentChildren;
  /** Returns the reason if there is nothing to do for this row. */
  skip?: (row: T) => string | false;
  /** This is called for all rows at once, so it must send its requests through bulk.ts, which limits them. */
  run: (row: T) => Promise<unknown>;
}

interface Props<T> {
  action: BulkAction<T>;
  rows: readonly T[];
  noun: string;
  name: (row: T) => string;
  onStart?: () => void;
  onClose: () => void;
}

function Result({ name, outcome, done }: { name: string; outcome: Outcome; done: string }) {
  const badges: Record<Outcome["state"], Shown> = {
    running: { tone: "busy", word: "In progress" },
    done: { tone: "good", word: done },
    skipped: { tone: "quiet", word: "Skipped" },
    failed: { tone: "bad", word: "Failed" },
  };
  return (
    <li>
      <div>
        <strong>{name}</strong>
        {outcome.state === "skipped" && <span class="hint">{outcome.why}</span>}
        {outcome.state === "failed" && (
          <span class="hint toned bad">
            <Prose text={outcome.error.message} advice={outcome.error} />
          </span>
        )}
      </div>
      <Badge {...badges[outcome.state]} />
    </li>
  );
}

/** Starts the action when the component is mounted. If the dialog is closed early, the work continues and ends with a toast. */
function useOutcomes<T>({ action, rows, name, onStart }: Props<T>, title: string): Outcome[] {
  const [outcomes, setOutcomes] = useState(() =>
    rows.map((row): Outcome => {
      const why = action.skip?.(row);
      return why ? { state: "skipped", why } : { state: "running" };
    }),
  );
  const open = useRef(true);

  useLayoutEffect(() => {
    const all = [...outcomes];
    const runOne = async (row: T, index: number) => {
      if (all[index]?.state !== "running") return;
      all[index] = await action.run(row).then(
        (): Outcome => ({ state: "done" }),
        (thrown: unknown): Outcome => ({ state: "failed", error: toError(thrown) }),
      );
      if (open.current) setOutcomes([...all]);
    };
    const report = () => {
      const text = `${title}: ${summary(all, action.done).text}.`;
      const failed = rows.filter((_, index) => all[index]?.state === "failed").map(name);
      toast(failed.length > 0 ? { warning: `${text} Check ${list(failed, NAMES_MAX)}.` } : text);
    };

    onStart?.();
    void Promise.all(rows.map(runOne)).then(() => open.current || report());
    return () => void (open.current = false);
  }, []);
  return outcomes;
}

function Results<T>({ title, ...props }: Props<T> & { title: string }) {
  const { action, rows, name, onClose } = props;
  const outcomes = useOutcomes(props, title);
  const { tone, text, finished } = summary(outcomes, action.done);
  const results = rows.map((row, index) => ({ index, name: name(row), outcome: outcomes[index] ?? ({ state: "running" } as const) }));
  const failed = ({ outcome }: { outcome: Outcome }) => Number(outcome.state === "failed");

  return (
    <Dialog title={title} onClose={onClose}>
      <div role="status">
        <Note tone={tone}>{text}</Note>
      </div>
      <ul class="rows results" aria-label="Results" tabIndex={0}>
        {results
          .sort((a, b) => failed(b) - failed(a))
          .map(({ index, ...result }) => (
            <Result key={index} {...result} done={action.done} />
          ))}
      </ul>
      {!finished && <p class="hint">The work continues if you close this dialog.</p>}
      <footer>
        <Button kind={finished ? "primary" : "plain"} onClick={onClose}>
          {finished ? "Done" : "Continue in the background"}
        </Button>
      </footer>
    </Dialog>
  );
}

/** The results replace the confirmation, so they do not know which button opened it. */
function useFocusReturn(): void {
  const [opener] = useState(document.activeElement);
  const restore = () => {
    if (opener instanceof HTMLElement && document.activeElement === document.body) opener.focus();
  };
  useLayoutEffect(() => () => queueMicrotask(restore), []);
}

export function BulkDialog<T>(props: Props<T>) {
  const { action, noun, name, onClose } = props;
  // The rows are fixed when the dialog opens, so that the action affects exactly those that it has named.
  const [rows] = useState(props.rows);
  const [confirmed, setConfirmed] = useState(action.confirm === undefined);
  useFocusReturn();
  const [first] = rows;
  const title = `${action.text} ${rows.length === 1 && first ? name(first) : count(rows.length, noun)}`;
  if (confirmed) return <Results {...props} rows={rows} title={title} />;

  const confirm = () => {
    setConfirmed(true);
    return Promise.resolve("stay");
  };
  return (
    <FormDialog title={title} action={action.text} onClose={onClose} onSubmit={confirm}>
      {rows.length > 1 && (
        <p>
          <strong>{list(rows.map(name), NAMES_MAX)}</strong>
        </p>
      )}
      {action.confirm}
    </FormDialog>
  );
}
