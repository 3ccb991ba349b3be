import { useEffect, useState } from "preact/hooks";
import { useCell } from "../../lib/cell.ts";
import { bytes, duration } from "../../lib/format.ts";
import { href } from "../../lib/route.ts";
import { useTick } from "../../store/hooks.ts";
import { type ImportJob, imports, isActive, refreshImports, removeImport } from "../../store/imports.ts";
import { useMay } from "../../store/session.ts";
import { Button, Card, ErrorNote, Progress } from "../../ui/index.ts";
import { RetryDialog } from "./Import.tsx";
import { fileNameOf, stepOf } from "./importForm.ts";
import "./new.css";

const REFRESH_MS = 15_000;

function Title({ job }: { job: ImportJob }) {
  if (job.state === "done")
    return (
      <strong>
        Imported <a href={href("vms", job.name)}>{job.name}</a>
      </strong>
    );
  return <strong>{`${job.state === "failed" ? "Could not import" : "Importing"} ${job.name}`}</strong>;
}

function Row({ job, onRetry }: { job: ImportJob; onRetry: () => void }) {
  const removal = isActive(job) ? "Cancel" : job.kept_ms === undefined ? "Dismiss" : "Discard";

  return (
    <li>
      <div class="title">
        <div>
          <Title job={job} />
          <span class="hint">
            {fileNameOf(job)}, {bytes(job.size_bytes)}
          </span>
        </div>
        {job.kept_ms !== undefined && (
          <Button small kind="primary" label={`Try again: ${job.name}`} onClick={onRetry}>
            Try again
          </Button>
        )}
        <Button small label={`${removal}: import of ${job.name}`} onClick={() => removeImport(job.id)}>
          {removal}
        </Button>
      </div>
      {isActive(job) && <Progress {...stepOf(job)} />}
      {isActive(job) && job.sent_bytes !== undefined && <p class="hint">Keep this browser tab open until the upload has finished.</p>}
      <ErrorNote error={job.error} />
      {job.kept_ms !== undefined && (
        <p class="hint">The uploaded file is kept for {duration(job.kept_ms)}, so you can try again without uploading it.</p>
      )}
      {job.notes && <p class="hint">{job.notes}</p>}
    </li>
  );
}

/** Lists the imports of this device with their progress or result. It takes no space if there are none. */
export function Imports() {
  const { own } = useMay();
  const jobs = useCell(imports);
  const [retried, setRetried] = useState<ImportJob>();
  const tick = useTick(REFRESH_MS);
  useEffect(() => {
    if (own) void refreshImports();
  }, [own, tick]);

  return (
    <>
      {jobs.length > 0 && (
        <Card title="Imports">
          <ul class="rows imports">
            {jobs.map((job) => (
              <Row key={job.id} job={job} onRetry={() => setRetried(job)} />
            ))}
          </ul>
        </Card>
      )}
      {retried && <RetryDialog failed={retried} onClose={() => setRetried(undefined)} />}
    </>
  );
}
