import type { Keyboard } from "../../api/schema.ts";
import type { KeyName } from "./keys.ts";

/** The interface that the Console component uses for both xterm.js and noVNC. */
export interface Display {
  /** Attaches a socket that is still connecting. */
  attach(socket: WebSocket): void;
  focus(): void;
  press(key: KeyName): void;
  ctrlAltDel?: () => void;
  /** The guest's layout, which the screen needs for typing. */
  keyboard?: Keyboard;
  /** Throws if it cannot type all of the text. */
  type?: (text: string) => void;
  /** Shows the last output of a VM that is off. */
  recall?: () => void;
  speak?: (on: boolean) => void;
  close(): void;
}

export interface DisplayOptions {
  parent: HTMLElement;
  label: string;
  /** The guest's last serial output. */
  readLog: () => Promise<Uint8Array>;
  /** Returns whether the on-screen Ctrl key is held, and releases it. */
  takeCtrl: () => boolean;
}
