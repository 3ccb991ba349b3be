// Shows an app's long-running jobs, with their progress and the files that failed.
import { useState } from "preact/hooks";
import { capital, count } from "../../lib/format.ts";
import type { Tone } from "../../lib/states.ts";
import { useLoad } from "../../store/hooks.ts";
import { Badge, Button, Dialog, ErrorNote, Loading, Progress } from "../../ui/index.ts";
import { Opens } from "../shared/Opens.tsx";
import { ActionsOf } from "./Actions.tsx";
import { factsLine, type FileFailure, isActive, type Job, labelOf, LIST_ACTIONS, progressText } from "./status.ts";
import type { App } from "./useApp.ts";

const TONES: Partial<Record<string, Tone>> = { running: "busy", waiting: "warn", done: "good", failed: "bad" };

type ListName = keyof typeof LIST_ACTIONS;

interface ListProps {
  app: App;
  job: Job;
  list: ListName;
  noun: string;
  total: number;
}

function ListDialog({ app, job, list, noun, total, onClose }: ListProps & { onClose: () => void }) {
  const pageable = app.status?.actions.some(({ name }) => name === LIST_ACTIONS[list]);
  const fetchFrom = async (offset: number) =>
    (await app.act<Record<ListName, FileFailure[]>>(LIST_ACTIONS[list], { name: job.name, offset: String(offset) }))[list];

  // The status includes the first failures, but notes have to be fetched.
  const notes = useLoad(list === "notes" ? job.name : null, () => fetchFrom(0));
  const [more, setMore] = useState<FileFailure[]>([]);
  const first = list === "notes" ? notes.data : (job.failures ?? []);
  const shown = [...(first ?? []), ...more];
  const showMore = async () => setMore([...more, ...(await fetchFrom(shown.length))]);

  return (
    <Dialog title={`${capital(noun)}s: ${labelOf(job)}`} wide onClose={onClose}>
      <ErrorNote error={notes.error} />
      {!first && !notes.error && <Loading />}
      <ul class="rows">
        {shown.map(({ path, message = "" }, at) => (
          <li key={at}>
            <div>
              <strong>
                <bdi>{path}</bdi>
              </strong>
              <span class="hint">{capital(message)}</span>
            </div>
          </li>
        ))}
      </ul>
      {first && shown.length < total && (
        <div class="row">
          {pageable && <Button onClick={showMore}>Show more</Button>}
          <span class="hint">
            {shown.length} of {count(total, noun)}
          </span>
        </div>
      )}
    </Dialog>
  );
}

function ListButton(props: ListProps) {
  const { list, noun, total } = props;
  if (total === 0) return null;
  return (
    <Opens small icon={list === "failures" ? "warning" : undefined} dialog={(close) => <ListDialog {...props} onClose={close} />}>
      Show {count(total, noun)}
    </Opens>
  );
}

export function JobRow({ app, job }: { app: App; job: Job }) {
  const failures = job.failure_count ?? 0;
  const partly = job.state === "done" && failures > 0;
  // A job that compares imported files with their source has a "result" fact. Its differences are not necessarily errors.
  const compares = job.facts?.some(({ name }) => name === "result");
  const flawed = compares ? "Done, with differences" : "Done, with errors";
  return (
    <li>
      <div class="job">
        <div class="row">
          <strong>
            <bdi>{labelOf(job)}</bdi>
          </strong>
          <Badge tone={partly ? "warn" : (TONES[job.state] ?? "quiet")} word={partly ? flawed : capital(job.state)} />
        </div>
        {isActive(job) && <Progress label="Progress" done={job.done} total={job.total} text={progressText(job)} />}
        {job.message && <p>{job.message}</p>}
        <span class="hint">{factsLine(job.facts)}</span>
        <div class="row">
          <ListButton app={app} job={job} list="failures" noun={compares ? "difference" : "failure"} total={failures} />
          <ListButton app={app} job={job} list="notes" noun="note" total={job.note_count ?? 0} />
          <ActionsOf app={app} subject={job} />
        </div>
      </div>
    </li>
  );
}
