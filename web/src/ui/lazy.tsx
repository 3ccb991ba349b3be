import type { FunctionComponent } from "preact";
import { useEffect, useState } from "preact/hooks";
import { Loading } from "./Layout.tsx";
import { ErrorNote } from "./Note.tsx";

const FAILURE = {
  code: "offline",
  message: "This part of the web UI could not be loaded, possibly because PPN was upgraded. Reload the page.",
};

/** A component whose code is fetched when it is first shown. */
export function lazy<P extends object>(load: () => Promise<FunctionComponent<P>>): FunctionComponent<P> {
  let Loaded: FunctionComponent<P> | undefined;
  return function Lazy(props: P) {
    const [state, setState] = useState<"loading" | "here" | "failed">("loading");
    useEffect(() => {
      load().then(
        (component) => {
          Loaded = component;
          setState("here");
        },
        () => setState("failed"),
      );
    }, []);
    if (Loaded) return <Loaded {...props} />;
    return state === "failed" ? <ErrorNote error={FAILURE} /> : <Loading />;
  };
}
