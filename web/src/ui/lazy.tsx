import type { ComponentChildren, FunctionComponent } from "preact";
import { useEffect } from "preact/hooks";
import { Cell, useCell } from "../lib/cell.ts";
import { Button } from "./Button.tsx";
import { Loading } from "./Layout.tsx";
import { ErrorNote } from "./Note.tsx";

const FAILURE = {
  code: "offline",
  message:
    "This part of the web UI could not be loaded. The connection was lost, or PPN was upgraded. Reload the page once you are connected.",
};

/** Only the user reloads the page, because a reload discards whatever they have typed elsewhere on it. */
const NotLoaded = () => (
  <div class="stack">
    <ErrorNote error={FAILURE} />
    <div class="row">
      <Button onClick={() => location.reload()}>Reload the page</Button>
    </div>
  </div>
);

export type Lazy<P> = FunctionComponent<P> & {
  /** Fetches the code before it is needed. A failure is reported only when the component is shown. */
  prefetch: () => void;
};

/** A component whose code is fetched when it is first shown. If that fails, it shows a message, which `frame` can wrap. */
export function lazy<P extends object>(
  load: () => Promise<FunctionComponent<P>>,
  frame: (message: ComponentChildren) => ComponentChildren = (message) => message,
): Lazy<P> {
  const code = new Cell<FunctionComponent<P> | "loading" | "failed">("loading");
  const prefetch = () => {
    if (typeof code.value !== "string") return;
    load().then(
      (component) => code.set(component),
      () => code.set("failed"),
    );
  };

  function Lazy(props: P) {
    const Loaded = useCell(code);
    useEffect(prefetch, []);
    if (Loaded === "loading") return <Loading />;
    return Loaded === "failed" ? <>{frame(<NotLoaded />)}</> : <Loaded {...props} />;
  }
  return Object.assign(Lazy, { prefetch });
}
