import { useEffect, useState } from "preact/hooks";
import { path, request, toError } from "../../api/client.ts";
import type { Answer, Backup, Failure } from "../../api/schema.ts";
import { useGet } from "../../store/hooks.ts";
import { ErrorNote, Loading, Note, Prose } from "../../ui/index.ts";
import { destinationName, type StoredBackup } from "./sources.ts";

/** A destination can take minutes to respond, and a browser allows only six connections. */
const LISTINGS_AT_ONCE = 2;

/** Loads the backups at all destinations. `notes` says which are still being read, and which cannot be read. */
export function useStoredBackups() {
  const { data, error } = useGet<Answer<"backup_places">>("/v1/backup-places");
  const destinations = data?.places ?? [];
  const [listings, setListings] = useState<Partial<Record<string, { backups?: Backup[]; failure?: Failure }>>>({});

  useEffect(() => {
    const controller = new AbortController();
    const waiting = [...destinations];
    const work = async () => {
      for (let next = waiting.shift(); next; next = waiting.shift()) {
        const { key } = next;
        const listing = await request<Answer<"backups">>("GET", path`/v1/backups?place=${key}`, undefined, controller.signal).catch(
          (thrown: unknown) => ({ failure: toError(thrown) }),
        );
        if (controller.signal.aborted) return;
        setListings((old) => ({ ...old, [key]: listing }));
      }
    };
    for (let started = 0; started < LISTINGS_AT_ONCE; started++) void work();
    return () => controller.abort();
  }, [data]);

  const stored: StoredBackup[] = destinations.flatMap((destination) =>
    (listings[destination.key]?.backups ?? []).map((backup) => ({ backup, destination })),
  );
  const loading = data ? destinations.some(({ key }) => !listings[key]) : !error;
  const notes = (
    <>
      <ErrorNote error={error} />
      {loading && <Loading text="Looking for backups" />}
      {destinations.map((destination) => {
        const failure = listings[destination.key]?.failure;
        return (
          failure && (
            <Note key={destination.key} tone="warn">
              The backups at {destinationName(destination)} are not shown: <Prose text={failure.message} advice={failure} />
            </Note>
          )
        );
      })}
    </>
  );
  return { stored, loading, notes };
}
