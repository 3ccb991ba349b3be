import RFB from "@novnc/novnc";
import type { Keyboard } from "../../api/schema.ts";
import type { Display, DisplayOptions } from "./display.ts";
import { codesOf, type KeyName, strokesOf, textChange, translate } from "./keys.ts";

/** QEMU uses only the key's code, so no keysym is needed. */
const NO_KEYSYM = 0;
const ON_MAC = navigator.userAgent.includes("Mac");
/** Keeps the text field from being empty, because a phone does not report Backspace in an empty field. */
const FILLER = " ".repeat(64);
/** The guest's keyboard buffer is small, and would overflow if pasted or dictated text were sent at once. */
const KEY_GAP_MS = 50;
const WAITING_KEYS_MAX = 4096;

export class Screen implements Display {
  private readonly options: DisplayOptions;
  keyboard: Keyboard | undefined;
  private rfb: RFB | undefined;
  private readonly touch = matchMedia("(pointer: coarse)").matches;
  /** A phone shows its keyboard only for a text field. */
  private readonly field = document.createElement("textarea");
  private text = FILLER;
  private readonly waiting: (() => void)[] = [];
  /** The guest has received a dead key, and will combine it with the next key. */
  private accentWaits = false;
  /** The Shift key that was pressed last, which is the only one that noVNC releases. */
  private shiftKey: string | undefined;

  constructor(options: DisplayOptions) {
    this.options = options;
    const { field } = this;
    Object.assign(field, {
      className: "unseen",
      tabIndex: -1,
      autocapitalize: "off",
      autocomplete: "off",
      spellcheck: false,
      hidden: !this.touch,
    });
    field.setAttribute("autocorrect", "off");
    field.setAttribute("aria-label", `Keyboard of ${options.label}`);
    field.onfocus = () => this.refill();
    field.oninput = () => this.typed();
    options.parent.append(field);
    options.parent.addEventListener("keydown", (event) => this.pressed(event), { capture: true });
  }

  attach(socket: WebSocket): void {
    const rfb = new RFB(this.options.parent, socket);
    rfb.scaleViewport = true;
    rfb.focusOnClick = !this.touch;
    rfb.background = "transparent";
    rfb.addEventListener("disconnect", () => {
      if (this.rfb === rfb) this.rfb = undefined;
      this.waiting.splice(1); // Drop the remaining text, which must not reach the guest's next boot.
    });
    this.rfb = rfb;
    const canvas = this.options.parent.querySelector("canvas");
    canvas?.setAttribute("role", "img");
    canvas?.setAttribute("aria-label", this.options.label);
  }

  focus(): void {
    if (this.touch) this.field.focus({ preventScroll: true });
    else this.rfb?.focus({ preventScroll: true });
  }

  press(key: KeyName): void {
    this.enqueue([key]);
  }

  ctrlAltDel = (): void => this.rfb?.sendCtrlAltDel();

  type = (text: string): void => {
    if (this.keyboard === undefined || this.rfb === undefined) throw new Error("The screen is not connected. Nothing was typed.");
    const strokes = strokesOf(this.keyboard, text);
    if (this.waiting.length + strokes.length > WAITING_KEYS_MAX)
      throw new Error(`The text is too long. Type at most ${WAITING_KEYS_MAX} keys at a time.`);
    for (const stroke of strokes) this.enqueue(codesOf(stroke));
  };

  close(): void {
    this.rfb?.disconnect();
    this.rfb = undefined;
    this.field.remove();
  }

  private refill(): void {
    this.field.value = this.text = FILLER;
    this.field.setSelectionRange(FILLER.length, FILLER.length);
  }

  private typed(): void {
    const { erased, added } = textChange(this.text, this.field.value);
    for (let count = 0; count < erased; count++) this.enqueue(["Backspace"]);
    for (const stroke of added.flatMap((character) => this.keyboard?.keys[character] ?? [])) this.enqueue(codesOf(stroke));
    this.text = this.field.value;
    if (this.text === "" || this.text.endsWith("\n")) this.refill();
  }

  /** noVNC sends a key's physical position. If the guest's layout has the character on another key, this sends that key instead. */
  private pressed(event: KeyboardEvent): void {
    const { key, code, shiftKey: shift } = event;
    if (key === "Shift") this.shiftKey = code;
    if (this.keyboard === undefined || event.target === this.field || ["Shift", "Alt", "AltGraph", "Control"].includes(key)) return;
    const altGr = event.getModifierState("AltGraph") || (ON_MAC && event.altKey);
    const strokes = this.accentWaits
      ? undefined
      : translate(this.keyboard, { key, code, shift, altGr, capsLock: event.getModifierState("CapsLock") });
    this.accentWaits = key === "Dead" && strokes === undefined && !this.accentWaits;
    if (strokes === undefined) return;
    event.preventDefault();
    event.stopPropagation();
    for (const held of [...(shift ? ["ShiftLeft", "ShiftRight"] : []), ...(altGr ? ["AltLeft", "AltRight"] : [])])
      this.rfb?.sendKey(NO_KEYSYM, held, false);
    for (const stroke of strokes) this.strike(codesOf(stroke));
    if (shift && this.shiftKey !== undefined) this.rfb?.sendKey(NO_KEYSYM, this.shiftKey, true);
  }

  private strike(codes: string[]): void {
    for (const code of codes) this.rfb?.sendKey(NO_KEYSYM, code, true);
    for (const code of [...codes].reverse()) this.rfb?.sendKey(NO_KEYSYM, code, false);
  }

  private enqueue(codes: string[]): void {
    const all = this.options.takeCtrl() ? ["ControlLeft", ...codes] : codes;
    if (this.waiting.length >= WAITING_KEYS_MAX) return;
    this.waiting.push(() => this.strike(all));
    if (this.waiting.length === 1) this.sendWaiting();
  }

  private sendWaiting(): void {
    this.waiting[0]?.();
    setTimeout(() => {
      this.waiting.shift();
      if (this.waiting.length > 0) this.sendWaiting();
    }, KEY_GAP_MS);
  }
}
