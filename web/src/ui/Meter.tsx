import type { Task } from "../api/schema.ts";
import { bytes, duration } from "../lib/format.ts";
import type { Shown, Tone } from "../lib/states.ts";
import { Prose } from "./Advice.tsx";

export function Badge({ tone, word }: Shown) {
  return <span class={`badge ${tone}`}>{word}</span>;
}

const share = (value: number, max: number) => (max > 0 ? Math.min(100, Math.max(0, (100 * value) / max)) : 0);

/** Shows how full something is. The bar is hidden from screen readers, because `text` has the same information. */
export function Meter({ label, value, max, text, tone }: { label: string; value: number; max: number; text: string; tone?: Tone }) {
  const full = share(value, max);
  return (
    <div class="meter">
      <span>{label}</span>
      <span>{text}</span>
      <div class={`bar ${tone ?? (full >= 92 ? "warn" : "busy")}`} aria-hidden="true">
        <div style={{ width: `${full}%` }} />
      </div>
    </div>
  );
}

/** A progress bar, which is indeterminate if there is no total. */
export function Progress({ label, done = 0, total = 0, text }: { label: string; done?: number; total?: number; text?: string }) {
  const full = total > 0 ? Math.round(share(done, total)) : undefined;
  return (
    <div class="meter">
      <span>
        <Prose text={label} />
      </span>
      <span>{text ?? (full === undefined ? "" : `${full}%`)}</span>
      <div class={`bar busy${full === undefined ? " endless" : ""}`} role="progressbar" aria-label={label} aria-valuenow={full}>
        <div style={{ width: `${full ?? 30}%` }} />
      </div>
    </div>
  );
}

export function TaskProgress({ task }: { task: Task | undefined }) {
  if (task === undefined || task.finished) return null;
  const { done_bytes: done = 0, total_bytes: total = 0 } = task;
  const left = task.remaining_s ? `, about ${duration(task.remaining_s * 1000)} left` : "";
  return (
    <Progress label={task.text || task.step} done={done} total={total} text={total > 0 ? `${bytes(done)} of ${bytes(total)}${left}` : ""} />
  );
}
