import RFB from "@novnc/novnc";
import type { Display, DisplayOptions } from "./display";
import { type KeyName, KEYS, keysymOf, needsShift, textChange } from "./keys";

const BACKSPACE = 0xff08;
const SHIFT = 0xffe1;
const CONTROL = 0xffe3;
/** Something to erase, since a phone tells nothing about Backspace in an empty field. */
const FILLER = " ".repeat(64);
/** The guest's keyboard has a small buffer, which a pasted or dictated text would overrun. */
const KEY_GAP_MS = 30;
const WAITING_KEYS_MAX = 4096;

export class Screen implements Display {
  private rfb: RFB | undefined;
  private readonly touch = matchMedia("(pointer: coarse)").matches;
  /** A phone shows its keyboard only for a text field. */
  private readonly field = document.createElement("textarea");
  private text = FILLER;
  private readonly waiting: (() => void)[] = [];

  constructor(private readonly options: DisplayOptions) {
    const { field } = this;
    Object.assign(field, { className: "unseen", tabIndex: -1, autocapitalize: "off", autocomplete: "off", spellcheck: false, hidden: !this.touch });
    field.setAttribute("autocorrect", "off");
    field.setAttribute("aria-label", `Keyboard of ${options.label}`);
    field.onfocus = () => this.refill();
    field.oninput = () => this.typed();
    options.parent.append(field);
  }

  attach(socket: WebSocket): void {
    const rfb = new RFB(this.options.parent, socket);
    rfb.scaleViewport = true;
    rfb.focusOnClick = !this.touch;
    rfb.background = "transparent";
    rfb.addEventListener("disconnect", () => {
      if (this.rfb === rfb) this.rfb = undefined;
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
    this.stroke(KEYS[key].keysym, key, false);
  }

  ctrlAltDel = (): void => this.rfb?.sendCtrlAltDel();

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
    for (let count = 0; count < erased; count++) this.stroke(BACKSPACE, "Backspace", false);
    for (const character of added) this.stroke(keysymOf(character), null, needsShift(character));
    this.text = this.field.value;
    if (this.text === "" || this.text.endsWith("\n")) this.refill();
  }

  private stroke(keysym: number, code: string | null, shift: boolean): void {
    const ctrl = this.options.takeCtrl();
    const hold = (down: boolean) => {
      if (ctrl) this.rfb?.sendKey(CONTROL, "ControlLeft", down);
      if (shift) this.rfb?.sendKey(SHIFT, "ShiftLeft", down);
    };
    if (this.waiting.length >= WAITING_KEYS_MAX) return;
    this.waiting.push(() => {
      hold(true);
      this.rfb?.sendKey(keysym, code);
      hold(false);
    });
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
