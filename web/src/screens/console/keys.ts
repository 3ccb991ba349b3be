// Translates key presses for the serial console and the screen. Pure.
import type { Keyboard, Stroke } from "../../api/schema.ts";

/** The on-screen keys, indexed by KeyboardEvent.code, with the bytes that a terminal sends for each. */
export const KEYS = {
  Escape: { face: "Esc", label: "Esc", bytes: "\x1b" },
  Tab: { face: "Tab", label: "Tab", bytes: "\t" },
  ArrowLeft: { face: "←", label: "Arrow left", bytes: "\x1b[D" },
  ArrowUp: { face: "↑", label: "Arrow up", bytes: "\x1b[A" },
  ArrowDown: { face: "↓", label: "Arrow down", bytes: "\x1b[B" },
  ArrowRight: { face: "→", label: "Arrow right", bytes: "\x1b[C" },
  Enter: { face: "Enter", label: "Enter", bytes: "\r" },
} as const;
export type KeyName = keyof typeof KEYS;

/** Ctrl+], as in `ppn console`. The key at the position of "]" in the US layout also works, because some layouts need AltGr for "]". */
export function isLeaveKey(event: Pick<KeyboardEvent, "ctrlKey" | "altKey" | "key" | "code">): boolean {
  return event.ctrlKey && !event.altKey && (event.key === "]" || event.code === "BracketRight");
}

/** What a terminal sends for this key with Ctrl. */
export function withCtrl(text: string): string {
  return /^[@-_a-z ]$/.test(text) ? String.fromCharCode(text.charCodeAt(0) & 0x1f) : text;
}

const named = (prefix: string, characters: string) => Array.from(characters, (character) => prefix + character);
/** Maps a scancode to its KeyboardEvent.code. */
const CODES: Partial<Record<number, string>> = {
  ...Object.fromEntries(
    [
      "",
      "Escape",
      ...named("Digit", "1234567890"),
      "Minus",
      "Equal",
      "Backspace",
      "Tab",
      ...named("Key", "QWERTYUIOP"),
      "BracketLeft",
      "BracketRight",
      "Enter",
      "ControlLeft",
      ...named("Key", "ASDFGHJKL"),
      "Semicolon",
      "Quote",
      "Backquote",
      "ShiftLeft",
      "Backslash",
      ...named("Key", "ZXCVBNM"),
      "Comma",
      "Period",
      "Slash",
    ].entries(),
  ),
  0x39: "Space",
  0x56: "IntlBackslash",
  0xb8: "AltRight",
};

export const codesOf = (stroke: Stroke): string[] => stroke.map((scancode) => CODES[scancode] ?? "");

/** Throws if a character is not in the layout, because typing only part of a command could do harm. */
export function strokesOf({ keys }: Keyboard, text: string): Stroke[] {
  return Array.from(text.normalize().replace(/\r\n?/g, "\n")).flatMap((character) => {
    const strokes = keys[character];
    if (strokes === undefined) throw new Error(`The VM’s keyboard layout has no “${character}”. Nothing was typed.`);
    return strokes;
  });
}

export interface Pressed {
  key: string;
  code: string;
  shift: boolean;
  altGr: boolean;
  capsLock: boolean;
}

/**
 * Returns the keystrokes that type the pressed character in the guest's layout. Returns undefined if the key should be sent
 * unchanged, because it is already correct or no translation is known.
 */
export function translate({ layout, keys }: Keyboard, { key, code, shift, altGr, capsLock }: Pressed): Stroke[] | undefined {
  if (layout === "other" || code.startsWith("Numpad") || key === " ") return undefined;
  const own = [...(shift ? ["ShiftLeft"] : []), ...(altGr ? ["AltRight"] : []), code].join();
  const beginsWithIt = (strokes: Stroke[] | undefined, count: number) =>
    strokes?.length === count && codesOf(strokes[0] ?? []).join() === own;
  // The browser does not report a dead key's accent, so send the key only if it is also a dead key in the guest's layout.
  if (key === "Dead") return Object.values(keys).some((strokes) => beginsWithIt(strokes, 2)) ? undefined : [];
  // Invert the case, because Caps Lock is also on in the guest and inverts it again.
  const strokes = keys[capsLock && /^[a-z]$/i.test(key) ? String.fromCharCode(key.charCodeAt(0) ^ 0x20) : key];
  return beginsWithIt(strokes, 1) ? undefined : strokes;
}

/** A phone's keyboard does not report keys, so they are derived from the change to a text field. */
export function textChange(before: string, after: string): { erased: number; added: string[] } {
  const [old, next] = [Array.from(before), Array.from(after)];
  let same = 0;
  while (same < old.length && old[same] === next[same]) same++;
  return { erased: old.length - same, added: next.slice(same) };
}

/** Returns the output that arrived while the log was being read, without the part that the log already ends with. */
export function afterLog(log: Uint8Array, live: Uint8Array): Uint8Array {
  for (let size = Math.min(log.length, live.length); size > 0; size--)
    if (live.subarray(0, size).every((byte, index) => byte === log[log.length - size + index])) return live.subarray(size);
  return live;
}
