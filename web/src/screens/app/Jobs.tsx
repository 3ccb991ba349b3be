// Long work in an app, with its progress and the files that it could not take.
import { useState } from "preact/hooks";
import { capital, count } from "../../lib/format";
import type { Tone } from "../../lib/states";
import { Badge, Button, Dialog, Progress } from "../../ui";
import { Opens } from "../shared/Opens";
import { ActionsOf } from "./Actions";
import { factsLine, type FileFailure, isActive, type Job, LIST_FAILURES, progressText } from "./status";
import type { App } from "./useApp";

const TONES: Partial<Record<string, Tone>> = { running: "busy", waiting: "warn", done: "good", failed: "bad" };

function Failures({ app, job, onClose }: { app: App; job: Job; onClose: () => void }) {
  const [shown, setShown] = useState(job.failures ?? []);
  const total = job.failure_count ?? 0;
  const pageable = app.status?.actions.some(({ name }) => name === LIST_FAILURES);
  const showMore = async () => {
    const { failures } = await app.act<{ failures: FileFailure[] }>(LIST_FAILURES, { name: job.name, offset: String(shown.length) });
    setShown([...shown, ...failures]);
  };
  return (
    <Dialog title={`Failures: ${job.label}`} wide onClose={onClose}>
      <ul class="rows">
        {shown.map(({ path, message }, at) => (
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
      {shown.length < total && (
        <div class="row">
          {pageable && <Button onClick={showMore}>Show more</Button>}
          <span class="hint">
            {shown.length} of {count(total, "failure")}
          </span>
        </div>
      )}
    </Dialog>
  );
}

export function JobRow({ app, job }: { app: App; job: Job }) {
  const failures = job.failure_count ?? 0;
  const partly = job.state === "done" && failures > 0;
  const dialog = (close: () => void) => <Failures app={app} job={job} onClose={close} />;
  return (
    <li>
      <div class="job">
        <div class="row">
          <strong>
            <bdi>{job.label}</bdi>
          </strong>
          <Badge tone={partly ? "warn" : (TONES[job.state] ?? "quiet")} word={partly ? "Done, with errors" : capital(job.state)} />
        </div>
        {isActive(job) && <Progress label="Progress" done={job.done} total={job.total} text={progressText(job)} />}
        {job.message && <p>{job.message}</p>}
        <span class="hint">{factsLine(job.facts)}</span>
        <div class="row">
          {failures > 0 && (
            <Opens small icon="warning" dialog={dialog}>
              Show {count(failures, "failure")}
            </Opens>
          )}
          <ActionsOf app={app} subject={job} />
        </div>
      </div>
    </li>
  );
}
