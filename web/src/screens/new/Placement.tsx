import { useEffect, useState } from "preact/hooks";
import type { Row } from "../../api/schema.ts";
import { count, list } from "../../lib/format.ts";
import { useLoad } from "../../store/hooks.ts";
import { usePool } from "../../store/live.ts";
import { ErrorNote, Loading, Note, Prose } from "../../ui/index.ts";
import { askPlacement } from "./create.ts";

const TYPING_PAUSE_MS = 200;
const ROWS_MAX = 12;

/** `rows` are the machines that have the same reason. */
function Reason({ rows }: { rows: Row[] }) {
  const [row] = rows;
  return (
    <li>
      <strong>
        {list(
          rows.map(({ node }) => node),
          ROWS_MAX,
        )}
      </strong>{" "}
      <span class="muted">
        <Prose text={row?.reason ?? ""} advice={row?.reason_advice} />
      </span>
    </li>
  );
}

function Reasons({ rows }: { rows: Row[] }) {
  const shown = rows.slice(0, ROWS_MAX);
  const reasonOf = (row: Row) => JSON.stringify([row.reason, row.reason_advice]);
  return (
    <ul class="reasons">
      {[...new Set(shown.map(reasonOf))].map((reason) => (
        <Reason key={reason} rows={shown.filter((row) => reasonOf(row) === reason)} />
      ))}
      {rows.length > ROWS_MAX && <li class="muted">and {rows.length - ROWS_MAX} more</li>}
    </ul>
  );
}

/** Shows which machine would run the VM, and why. It updates when the form or the pool changes. */
export function Placement({ body, frozen }: { body: object; frozen: boolean }) {
  const typed = JSON.stringify(body);
  const [asked, setAsked] = useState(typed);
  const { machines, vms } = usePool();
  useEffect(() => {
    const timer = setTimeout(() => setAsked(typed), TYPING_PAUSE_MS);
    return () => clearTimeout(timer);
  }, [typed]);
  // Do not refresh during creation, because the new VM's own resources would then count against it.
  const { data, error } = useLoad("placement", (signal) => askPlacement(body, signal), [asked, frozen || machines, frozen || vms.length]);
  const [best, ...others] = data ?? [];
  if (error) return <ErrorNote error={error} />;
  if (data === undefined) return <Loading text="Looking for a machine" />;
  if (frozen) return null;
  if (!best?.fits)
    return (
      <div class="stack" role="status">
        <Note tone="warn">
          <strong>No machine can run this VM right now.</strong>
        </Note>
        <Reasons rows={data} />
      </div>
    );
  return (
    <>
      <div role="status">
        <Note tone="good">
          <strong>This VM will run on {best.node}.</strong>
          <p>
            {best.node} {best.reason}
          </p>
        </Note>
      </div>
      {others.length > 0 && (
        <details>
          <summary>The other {others.length === 1 ? "machine" : count(others.length, "machine")}</summary>
          <Reasons rows={others} />
        </details>
      )}
    </>
  );
}
