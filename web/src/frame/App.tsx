import { useEffect, useErrorBoundary, useRef } from "preact/hooks";
import { useCell } from "../lib/cell.ts";
import { clock, dateTime } from "../lib/format.ts";
import { displayName } from "../lib/names.ts";
import { href, useRoute } from "../lib/route.ts";
import { Home } from "../screens/home/Home.tsx";
import { Mine } from "../screens/person/Mine.tsx";
import { urgentCount } from "../screens/problems/rows.ts";
import { GlobalSearch } from "../screens/search/GlobalSearch.tsx";
import { isShare } from "../screens/shared/apps.ts";
import { useLink, usePool, watchPool } from "../store/live.ts";
import { findVm, type Pool } from "../store/pool.ts";
import { login, useSession } from "../store/session.ts";
import { opened } from "../ui/Advice.tsx";
import { Badge, Dialog, ErrorNote, Icon, type IconName, lazy, Loading, Page } from "../ui/index.ts";
import { Toasts } from "../ui/Toasts.tsx";
import { Door, Refused } from "./Door.tsx";
import { PasskeyNote } from "./PasskeyNote.tsx";

const later = () => import("./later.ts");
const OtherScreen = lazy(
  async () => (await later()).OtherScreen,
  (message) => <Page title="Not loaded">{message}</Page>,
);
const StepDialog = lazy(
  async () => (await later()).StepDialog,
  (message) => (
    <Dialog title="Not loaded" onClose={() => opened.set(undefined)}>
      {message}
    </Dialog>
  ),
);

const SCREENS: [first: string, text: string, icon: IconName, help: string][] = [
  ["", "Home", "home", "manual/office"],
  ["folders", "Folders", "folder", "manual/shared-folders"],
  ["people", "People", "people", "manual/reach-vms"],
  ["vms", "VMs", "vm", "manual/run-vms"],
  ["machines", "Machines", "machine", "manual/add-machines"],
  ["backups", "Backups", "backup", "manual/backups"],
  ["recover", "Recover", "undo", "manual/web"],
  ["activity", "Activity", "clock", "manual/web"],
  ["settings", "Settings", "settings", "manual/web"],
];
const RIGHTS = { owner: "owner", operate: "operator", look: "view only", person: "personal device" };

/** Returns the sidebar entry that a route belongs to. */
function entryOf([first = "", second = ""]: string[], pool: Pool): string {
  if (first !== "vms" && first !== "new") return first;
  return isShare(findVm(pool, second) ?? {}) ? "folders" : "vms";
}

function HelpLinks({ entry }: { entry: string }) {
  return (
    <p class="help-links hint">
      <a href={`/help/${SCREENS.find(([known]) => known === entry)?.[3] ?? "index"}.html`}>About this screen</a>
      <a href="/help/reference/web.html#words">Glossary</a>
      <a href="/help/index.html">Full manual</a>
    </p>
  );
}

function Sidebar({ entry }: { entry: string }) {
  const pool = usePool();
  const session = useSession();
  const live = useLink().state === "live";
  const counts: Partial<Record<string, [number, string]>> = {
    "": [urgentCount(pool), "urgent"],
    machines: [pool.joins.length, "asking to join"],
    activity: [pool.tasks.filter((task) => !task.finished).length, "running"],
  };
  return (
    <header class="side">
      <a class="brand" href={href()}>
        <img src="/icon.svg" alt="" width="28" height="28" />
        <span>{pool.status?.network ?? "PPN"}</span>
      </a>
      <GlobalSearch />
      <nav aria-label="Screens">
        {SCREENS.map(([screen, text, icon]) => {
          const [number, meaning] = counts[screen] ?? [0, ""];
          return (
            <a key={screen} href={href(screen)} aria-current={screen === entry ? "page" : undefined}>
              <Icon name={icon} />
              {text}
              {number > 0 && (
                <span class={`count ${screen === "" ? "bad" : "busy"}`}>
                  {number}
                  <span class="unseen"> {meaning}</span>
                </span>
              )}
            </a>
          );
        })}
        <a class="wide-only" href="/help/index.html">
          <Icon name="help" />
          Help
        </a>
      </nav>
      <div class="view">
        <Badge tone={live ? "good" : "warn"} word={live ? "Live" : "Not live"} />
        <span>as seen from {pool.status?.name ?? session.node}</span>
        <span class={session.right === "look" ? "who" : "who wide-only"}>
          {session.who}, {RIGHTS[session.right]}
        </span>
      </div>
    </header>
  );
}

function StaleBanner() {
  const { state, heardUnixMs, problem } = useLink();
  const { node } = useSession();
  const when = Date.now() - heardUnixMs < 3_600_000 ? `at ${clock(heardUnixMs)}` : `on ${dateTime(heardUnixMs)}`;
  const advice =
    location.hostname === "127.0.0.1" ? "If ppn web has exited, run it again to get a new link." : "Check that WireGuard is turned on.";
  return (
    <div role="status" class="banner">
      {state === "stale" && (
        <p class="note warn">
          <span class="spinner" />
          <span>
            <strong>No contact with {node}.</strong> Showing the pool as it was {when}. Trying to reconnect. {problem || advice}
          </span>
        </p>
      )}
    </div>
  );
}

/** Catches errors, so that a failure in one screen leaves the others usable. */
function Guarded({ route }: { route: string[] }) {
  const [thrown] = useErrorBoundary(console.error) as [unknown, unknown];
  if (thrown === undefined) return route.length === 0 ? <Home /> : <OtherScreen route={route} />;
  const message = `This screen ran into an error (${thrown instanceof Error ? thrown.message : "unknown cause"}). Reload the page, or use the ppn command instead.`;
  return (
    <Page title="Something went wrong">
      <ErrorNote error={{ code: "page", message }} />
    </Page>
  );
}

function OpenedStep() {
  const opening = useCell(opened);
  return opening ? <StepDialog key={opening} opening={opening} /> : null;
}

function Frame() {
  const route = useRoute();
  const pool = usePool();
  const { state, problem } = useLink();
  const main = useRef<HTMLElement>(null);
  const [first = "", second = ""] = route;
  const screen = first === "recover" ? route.join("/") : ["vms", "machines", "people"].includes(first) ? `${first}/${second}` : first;
  const shown = useRef(screen);

  useEffect(watchPool, []);
  // Fetch the rest as soon as the first screen is shown, so that it is there if the machine then fails or is upgraded.
  useEffect(() => {
    if (state === "live") for (const part of [OtherScreen, StepDialog]) part.prefetch();
  }, [state]);
  useEffect(() => {
    if (shown.current === screen) return;
    shown.current = screen;
    scrollTo(0, 0);
    main.current?.focus({ preventScroll: true });
  }, [screen]);

  // The title includes the number of urgent items, because it is all that a background tab shows.
  const urgent = urgentCount(pool) + pool.joins.length;
  const vm = first === "vms" ? findVm(pool, second) : undefined;
  const name =
    (vm && displayName(vm)) ||
    (!["people", "recover"].includes(first) && screen.split("/")[1]) ||
    (SCREENS.find(([known]) => known === first)?.[1] ?? (first === "new" ? "New VM" : "Not found"));
  const title = `${state === "stale" ? "(no contact) " : urgent > 0 ? `(${urgent}) ` : ""}${name} · ${pool.status?.network ?? "PPN"}`;
  useEffect(() => {
    document.title = title;
  }, [title]);

  if (state === "connecting") {
    if (problem === "")
      return (
        <main class="door">
          <Loading text="Connecting" />
        </main>
      );
    return (
      <Door title="The pool is not responding yet">
        <ErrorNote error={{ code: "unreachable", message: problem }} />
        <Loading text="Retrying" />
      </Door>
    );
  }
  return (
    <div class="frame">
      <button type="button" class="button skip" onClick={() => main.current?.focus()}>
        Skip to the content
      </button>
      <Sidebar entry={entryOf(route, pool)} />
      <main ref={main} tabIndex={-1} aria-label={name}>
        <StaleBanner />
        <PasskeyNote />
        <div class={state === "stale" ? "stale" : undefined}>
          <Guarded key={screen} route={route} />
        </div>
        <HelpLinks entry={entryOf(route, pool)} />
        <OpenedStep />
        <Toasts />
      </main>
    </div>
  );
}

export function App() {
  const current = useCell(login);
  if (current.state === "pending")
    return (
      <main class="door">
        <Loading text="Connecting" />
      </main>
    );
  if (current.state === "out") return <Refused {...current} />;
  return current.session.right === "person" ? <Mine /> : <Frame />;
}
