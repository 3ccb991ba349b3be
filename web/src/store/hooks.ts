import { useEffect, useRef, useState } from "preact/hooks";
import { type ApiError, request, toError } from "../api/client.ts";
import { now, useLink } from "./live.ts";

export interface Loaded<T> {
  /** The last successful result. It is kept while a newer request is pending, and if that request fails. */
  data: T | undefined;
  error: ApiError | undefined;
  reload: () => void;
}

/** The minimum time between two requests from one component, regardless of how many events arrive. */
const REFRESH_GAP_MS = 500;

/**
 * Loads data whenever `key` changes, and discards the previous result. A null key loads nothing. The data is also reloaded when
 * `refresh` changes and after each reconnection; in those cases, the previous result is kept until the new one arrives.
 */
export function useLoad<T>(key: string | null, load: (signal: AbortSignal) => Promise<T>, refresh: unknown[] = []): Loaded<T> {
  const [state, setState] = useState<{ key: string | null; data?: T; error?: ApiError }>({ key });
  const latest = useRef(load);
  const again = useRef<(() => void) | undefined>(undefined);
  const link = useLink();
  latest.current = load;

  useEffect(() => {
    again.current?.();
  }, [link.generation, ...refresh]);

  useEffect(() => {
    if (key === null) return undefined;
    const controller = new AbortController();
    let wanted = false;
    let running = false;
    const run = async () => {
      wanted = true;
      if (running) return;
      for (running = true; wanted && !controller.signal.aborted;) {
        wanted = false;
        const news = await latest.current(controller.signal).then(
          (data) => ({ data, error: undefined }),
          (thrown: unknown) => ({ error: toError(thrown) }),
        );
        setState((old) => (controller.signal.aborted ? old : { ...(old.key === key ? old : { key }), ...news }));
        await new Promise((resolve) => setTimeout(resolve, REFRESH_GAP_MS));
      }
      running = false;
    };
    again.current = () => void run();
    void run();
    return () => controller.abort();
  }, [key]);

  const own = state.key === key ? state : undefined;
  // Hide the error while the connection is lost, because the frame already shows a banner and greys out the old data.
  const reportedByFrame = link.state === "stale" && own?.data !== undefined;
  return { data: own?.data, error: reportedByFrame ? undefined : own?.error, reload: () => again.current?.() };
}

export function useGet<T>(url: string | null, refresh: unknown[] = []): Loaded<T> {
  return useLoad(url, (signal) => request<T>("GET", url ?? "", undefined, signal), refresh);
}

export interface Action {
  busy: boolean;
  error: ApiError | undefined;
  /** Returns whether the work succeeded. It never throws. */
  run: (work: () => Promise<unknown>) => Promise<boolean>;
}

export function useAction(): Action {
  const [state, setState] = useState<{ busy: boolean; error?: ApiError }>({ busy: false });
  const run = async (work: () => Promise<unknown>) => {
    setState({ busy: true });
    try {
      await work();
      setState({ busy: false });
      return true;
    } catch (thrown) {
      setState({ busy: false, error: toError(thrown) });
      return false;
    }
  };
  return { busy: state.busy, error: state.error, run };
}

/** Returns a counter that increases at this interval while the tab is visible. Use it to poll for data that no event reports. */
export function useTick(everyMs: number): number {
  const [tick, setTick] = useState(0);
  useEffect(() => {
    const step = () => {
      if (!document.hidden) setTick((old) => old + 1);
    };
    const timer = setInterval(step, everyMs);
    document.addEventListener("visibilitychange", step);
    return () => {
      clearInterval(timer);
      document.removeEventListener("visibilitychange", step);
    };
  }, [everyMs]);
  return tick;
}

/** Returns the node's time and renders the component regularly, so that the ages it shows stay correct. */
export function useNow(): number {
  useTick(10_000);
  return now();
}
