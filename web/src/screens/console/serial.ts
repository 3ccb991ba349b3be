import { FitAddon } from "@xterm/addon-fit";
import { Terminal } from "@xterm/xterm";
import "@xterm/xterm/css/xterm.css";
import type { Display, DisplayOptions } from "./display.ts";
import { afterLog, type KeyName, KEYS, withCtrl } from "./keys.ts";
import { divertStyles } from "./styles.ts";

const SCROLLBACK_LINES = 5000;
const EARLY_BYTES_MAX = 16 * 1024;
/** The limit for output that the terminal has not rendered yet. If the guest writes faster, further output is dropped. */
const BEHIND_BYTES_MAX = 4 * 1024 * 1024;
const FRAME_BYTES_MAX = 4096;
const OSC_HYPERLINK = 8;

export class Serial implements Display {
  private readonly options: DisplayOptions;
  private readonly restoreStyles = divertStyles();
  private readonly terminal: Terminal;
  private readonly observer: ResizeObserver;
  private socket: WebSocket | undefined;
  /** The log may contain terminal queries, and the replies to those must not be sent to the guest. */
  private replaying = false;
  private behind = 0;

  constructor(options: DisplayOptions) {
    this.options = options;
    const { parent } = options;
    const style = getComputedStyle(parent);
    const fit = new FitAddon();
    this.terminal = new Terminal({
      fontFamily: style.fontFamily,
      fontSize: parseFloat(style.fontSize),
      lineHeight: 1.15,
      scrollback: SCROLLBACK_LINES,
      theme: { background: style.backgroundColor, foreground: style.color },
    });
    this.terminal.loadAddon(fit);
    this.terminal.parser.registerOscHandler(OSC_HYPERLINK, () => true); // A guest must not be able to create links.
    this.terminal.open(parent);
    this.terminal.textarea?.setAttribute("aria-label", options.label);
    this.terminal.textarea?.setAttribute("tabindex", "-1");
    this.terminal.onData((text) => this.send(text.length === 1 && options.takeCtrl() ? withCtrl(text) : text));
    this.terminal.attachCustomKeyEventHandler((event) => !this.isForClipboard(event));
    this.observer = new ResizeObserver(() => fit.fit());
    this.observer.observe(parent);
    fit.fit();
  }

  attach(socket: WebSocket): void {
    let early: number[] | undefined = [];
    const catchUp = (log: Uint8Array) => {
      if (early === undefined || this.socket !== socket) return;
      this.replay(log);
      this.show(afterLog(log, Uint8Array.from(early)));
      early = undefined;
    };
    this.socket = socket;
    socket.binaryType = "arraybuffer";
    socket.onopen = () => void this.options.readLog().then(catchUp, () => catchUp(new Uint8Array()));
    socket.onmessage = ({ data }: MessageEvent<ArrayBuffer>) => {
      if (early !== undefined && early.length + data.byteLength > EARLY_BYTES_MAX) catchUp(new Uint8Array());
      if (early === undefined) this.show(new Uint8Array(data));
      else early.push(...new Uint8Array(data));
    };
  }

  focus(): void {
    this.terminal.focus();
  }

  press(key: KeyName): void {
    const { bytes } = KEYS[key];
    this.terminal.input(this.terminal.modes.applicationCursorKeysMode ? bytes.replace("[", "O") : bytes);
  }

  recall = (): void => {
    const { socket } = this;
    this.options
      .readLog()
      .then((log) => {
        if (this.socket === socket) this.replay(log);
      })
      .catch(() => undefined); // The VM's machine may also be off.
  };

  speak = (on: boolean): void => {
    this.terminal.options.screenReaderMode = on;
  };

  close(): void {
    this.socket = undefined;
    this.observer.disconnect();
    this.terminal.dispose();
    this.restoreStyles();
  }

  /** Ctrl+V pastes, and Ctrl+C copies while something is selected. */
  private isForClipboard({ ctrlKey, altKey, key }: KeyboardEvent): boolean {
    return ctrlKey && !altKey && (key === "v" || (key === "c" && this.terminal.hasSelection()));
  }

  private replay(log: Uint8Array): void {
    this.replaying = true;
    this.terminal.reset();
    this.terminal.write(log, () => (this.replaying = false));
  }

  private show(bytes: Uint8Array): void {
    if (this.socket === undefined || this.behind > BEHIND_BYTES_MAX) return;
    this.behind += bytes.length;
    this.terminal.write(bytes, () => (this.behind -= bytes.length));
  }

  private send(text: string): void {
    if (this.replaying || this.socket?.readyState !== WebSocket.OPEN) return;
    const bytes = new TextEncoder().encode(text);
    for (let at = 0; at < bytes.length; at += FRAME_BYTES_MAX) this.socket.send(bytes.subarray(at, at + FRAME_BYTES_MAX));
  }
}
