import { Button, ErrorNote, Loading } from "../../ui/index.ts";
import { Timeline } from "../recover/Timeline.tsx";
import type { History } from "./history.ts";
import type { State } from "./states.ts";

interface Props {
  history: History;
  selected: State | undefined;
  onPick: (state: State) => void;
  onNow?: () => void;
}

/** The previous versions and backups of a shared folder or file, with the reasons why any are missing. */
export function HistoryTimeline({ history: { states, loading, error, gaps, reload }, selected, onPick, onNow }: Props) {
  return (
    <>
      <Timeline label="Earlier states" moments={states} selected={selected?.id ?? ""} onPick={onPick} onNow={onNow} />
      {loading && <Loading text="Looking for earlier states" />}
      {!loading && !error && states.length === 0 && <p class="muted">There are no previous versions or backups of this yet.</p>}
      <ErrorNote error={error} />
      {gaps.map((gap) => (
        <p key={gap} class="hint">
          {gap}
        </p>
      ))}
      {error && (
        <div class="row">
          <Button small onClick={reload}>
            Load the earlier states again
          </Button>
        </div>
      )}
    </>
  );
}
