import { useEffect, useRef, useState } from "preact/hooks";
import { path, send } from "../../api/client.ts";
import type { Failure, Keyboard, Vm } from "../../api/schema.ts";
import { useGet } from "../../store/hooks.ts";
import { usePool } from "../../store/live.ts";
import { useMay } from "../../store/session.ts";
import { Badge, Button, ErrorNote } from "../../ui/index.ts";
import { Opens } from "../shared/Opens.tsx";
import { type Connection, stayConnected } from "./connection.ts";
import "./console.css";
import type { Display } from "./display.ts";
import { isLeaveKey, type KeyName, KEYS } from "./keys.ts";
import { Layout, TypeText } from "./Typing.tsx";

export type ConsoleKind = "console" | "screen";

const LOG_LINES = 200;
const TITLES = { console: "Serial console", screen: "Screen" };
const MISSING = { code: "offline", message: "The console could not be loaded. Reload the page." };

const load = async (kind: ConsoleKind) =>
  kind === "console" ? (await import("./serial.ts")).Serial : (await import("./screen.ts")).Screen;

function useDisplay(vm: Vm, kind: ConsoleKind, takeCtrl: () => boolean) {
  const parent = useRef<HTMLDivElement>(null);
  const [display, setDisplay] = useState<Display>();
  const [failure, setFailure] = useState<Failure>();
  const [connection, setConnection] = useState<Connection>({ open: false });
  const runs = ["running", "paused", "stopping"].includes(vm.state);
  useEffect(() => {
    const readLog = async () => new Uint8Array(await (await send("GET", path`/v1/vms/${vm.id}/logs?tail=${LOG_LINES}`)).arrayBuffer());
    let made: Display | undefined;
    load(kind)
      .then((Kind) => {
        if (parent.current)
          setDisplay((made = new Kind({ parent: parent.current, label: `${TITLES[kind]} of ${vm.name}`, readLog, takeCtrl })));
      })
      .catch(() => setFailure(MISSING));
    return () => made?.close();
  }, []);
  useEffect(() => {
    const controller = new AbortController();
    setConnection({ open: false });
    if (display && runs) void stayConnected(path`/web/vms/${vm.id}/${kind}`, display, setConnection, controller.signal);
    else display?.recall?.();
    return () => controller.abort();
  }, [display, runs, vm.node]);
  return { parent, display, runs, open: connection.open, failure: connection.problem ?? failure };
}

function KeyRow({ display, ctrl, onCtrl }: { display: Display | undefined; ctrl: boolean; onCtrl: () => void }) {
  // A tap must leave the focus in the console, because a phone would otherwise hide its keyboard.
  return (
    <div class="keys" role="group" aria-label="Keys" onMouseDown={(event) => event.preventDefault()}>
      <button type="button" class="button plain small" aria-pressed={ctrl} onClick={onCtrl}>
        Ctrl
      </button>
      {(Object.keys(KEYS) as KeyName[]).map((key) => (
        <Button key={key} small label={KEYS[key].label} onClick={() => display?.press(key)}>
          {KEYS[key].face}
        </Button>
      ))}
    </div>
  );
}

function ScreenButtons({ vm, display, open }: { vm: Vm; display: Display; open: boolean }) {
  const { operate } = useMay(); // A person's device uses the layout, but may not change it.
  const { data: keyboard, reload } = useGet<Keyboard>(path`/v1/vms/${vm.id}/keyboard`, [usePool().seen.history, vm.no_cloud_init]);
  useEffect(() => void (display.keyboard = keyboard), [keyboard]);
  return (
    <>
      {operate && (
        <Opens
          small
          disabled={!keyboard}
          dialog={(close) => keyboard && <Layout vm={vm} keyboard={keyboard} onDone={reload} onClose={close} />}
        >
          Layout
        </Opens>
      )}
      <Opens
        small
        disabled={!keyboard || !open}
        dialog={(close) => keyboard && <TypeText keyboard={keyboard} display={display} onClose={close} />}
      >
        Type text
      </Opens>
      <Button small onClick={display.ctrlAltDel}>
        Ctrl-Alt-Del
      </Button>
    </>
  );
}

/** The Tab key skips the console. A click or the Keyboard button focuses it, and Ctrl+] leaves it. */
function OpenConsole({ vm, kind }: { vm: Vm; kind: ConsoleKind }) {
  const [ctrl, setCtrl] = useState(false);
  const [speaks, setSpeaks] = useState(false);
  const held = useRef(false);
  const frame = useRef<HTMLDivElement>(null);
  const way = useRef<HTMLButtonElement>(null);
  const hold = (down: boolean) => {
    const was = held.current;
    setCtrl((held.current = down));
    return was;
  };
  const { parent, display, runs, open, failure } = useDisplay(vm, kind, () => hold(false));
  const onKey = (event: KeyboardEvent) => {
    if (!isLeaveKey(event)) return;
    event.preventDefault();
    event.stopPropagation();
    way.current?.focus();
  };
  const speak = () => {
    display?.speak?.(!speaks);
    setSpeaks(!speaks);
  };
  const enlarge = () => (document.fullscreenElement ? document.exitFullscreen() : frame.current?.requestFullscreen());
  const hint = kind === "console" ? "Select the console or Keyboard, then press Enter for a prompt. " : "";
  return (
    <div class="console" ref={frame}>
      <ErrorNote error={failure} />
      <div class={`glass ${kind === "console" ? "serial" : "picture"}${open ? "" : " dark"}`} onKeyDownCapture={onKey}>
        <div ref={parent} />
      </div>
      <KeyRow display={display} ctrl={ctrl} onCtrl={() => hold(!ctrl)} />
      <div class="row">
        <span role="status">
          <Badge
            tone={open ? "good" : runs ? "busy" : "quiet"}
            word={open ? "Connected" : runs ? "Connecting" : "Waiting for the VM to start"}
          />
        </span>
        <span class="hint" id="console-hint">
          {hint}
          <span class="wide-only">Press Ctrl+] to release the keyboard.</span>
        </span>
        {display?.speak && (
          <button type="button" class="button plain small on-focus" aria-pressed={speaks} onClick={speak}>
            Screen reader mode
          </button>
        )}
        <button type="button" class="button plain small" ref={way} aria-describedby="console-hint" onClick={() => display?.focus()}>
          Keyboard
        </button>
        {display && kind === "screen" && <ScreenButtons vm={vm} display={display} open={open} />}
        {document.fullscreenEnabled && (
          <Button small onClick={enlarge}>
            Full screen
          </Button>
        )}
      </div>
    </div>
  );
}

interface Props {
  vm: Vm;
  /** The console that is open. */
  kind: ConsoleKind | undefined;
  onChoose: (kind: ConsoleKind) => void;
  onClose?: () => void;
}

export function Console({ vm, kind, onChoose, onClose }: Props) {
  const kinds: ConsoleKind[] = vm.from_iso || vm.windows ? ["screen", "console"] : ["console", "screen"];
  return (
    <section class="card stack" aria-labelledby="console-title">
      <header class="console-head">
        <div>
          <h2 id="console-title">Console</h2>
          {kind === undefined && <p class="hint">Use the VM as if you were sitting in front of it, even when its network is down.</p>}
        </div>
        <div class="row">
          {kinds.map((one) => (
            <button key={one} type="button" class="button" aria-pressed={one === kind} onClick={() => onChoose(one)}>
              {TITLES[one]}
            </button>
          ))}
          {kind && onClose && <Button kind="quiet" small icon="close" label="Close the console" onClick={onClose} />}
        </div>
      </header>
      {kind && <OpenConsole key={kind} vm={vm} kind={kind} />}
    </section>
  );
}
