import { useState } from "preact/hooks";
import { clock, count } from "../../lib/format.ts";
import { Button } from "../../ui/index.ts";
import { byDay, type Moment, shortened } from "./moments.ts";
import "./timeline.css";

interface Props<T> {
  /** For screen readers. */
  label: string;
  moments: readonly T[];
  /** The id of the moment that is being shown. Omit it if picking a moment opens a dialog. */
  selected?: string;
  onPick: (moment: T) => void;
  /** Adds "Now" to the top. It is selected while `selected` is the empty string. */
  onNow?: () => void;
}

function Point({ moment, day, selected, onPick }: { moment: Moment; day: string; selected?: string; onPick: () => void }) {
  return (
    <button type="button" class="moment" aria-pressed={selected === undefined ? undefined : selected === moment.id} onClick={onPick}>
      <strong>
        <span class="unseen">{day}, </span>
        {moment.title ?? clock(moment.unixMs)}
      </strong>{" "}
      <span class="hint">{moment.source}</span> {moment.mark && <span class={`badge ${moment.mark.tone}`}>{moment.mark.text}</span>}
    </button>
  );
}

/** The states that could be restored, by day and newest first. */
export function Timeline<T extends Moment>({ label, moments, selected, onPick, onNow }: Props<T>) {
  const [expanded, setExpanded] = useState(false);
  const days = byDay(moments, Date.now());
  const short = shortened(days, selected);
  const hidden = moments.length - short.flatMap((day) => day.moments).length;

  return (
    <div class="timeline" role="group" aria-label={label}>
      <ol>
        {onNow && (
          <li>
            <div class="moments">
              <button type="button" class="moment" aria-pressed={selected === ""} onClick={onNow}>
                <strong>Now</strong>
              </button>
            </div>
          </li>
        )}
        {(expanded ? days : short).map(({ title, moments: ofDay }) => (
          <li key={title}>
            <span class="day">{title}</span>
            <div class="moments">
              {ofDay.map((moment) => (
                <Point key={moment.id} moment={moment} day={title} selected={selected} onPick={() => onPick(moment)} />
              ))}
            </div>
          </li>
        ))}
      </ol>
      {hidden > 0 && (
        <Button small onClick={() => setExpanded(!expanded)}>
          {expanded ? "Show fewer times" : `Show ${count(hidden, "more time")}`}
        </Button>
      )}
    </div>
  );
}
