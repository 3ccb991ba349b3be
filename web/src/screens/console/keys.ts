// Keys as the two consoles send them. Pure.

/** What the row of keys has: a terminal's bytes, and X11's keysym. The names are those of KeyboardEvent.code. */
export const KEYS = {
  Escape: { face: "Esc", label: "Esc", bytes: "\x1b", keysym: 0xff1b },
  Tab: { face: "Tab", label: "Tab", bytes: "\t", keysym: 0xff09 },
  ArrowLeft: { face: "←", label: "Arrow left", bytes: "\x1b[D", keysym: 0xff51 },
  ArrowUp: { face: "↑", label: "Arrow up", bytes: "\x1b[A", keysym: 0xff52 },
  ArrowDown: { face: "↓", label: "Arrow down", bytes: "\x1b[B", keysym: 0xff54 },
  ArrowRight: { face: "→", label: "Arrow right", bytes: "\x1b[C", keysym: 0xff53 },
  Enter: { face: "Enter", label: "Enter", bytes: "\r", keysym: 0xff0d },
} as const;
export type KeyName = keyof typeof KEYS;

/** Ctrl+], as in `ppn console`. Where "]" needs AltGr, the key in its American place counts. */
export function isLeaveKey(event: Pick<KeyboardEvent, "ctrlKey" | "altKey" | "key" | "code">): boolean {
  return event.ctrlKey && !event.altKey && (event.key === "]" || event.code === "BracketRight");
}

/** What a terminal sends for this key with Ctrl. */
export function withCtrl(text: string): string {
  return /^[@-_a-z ]$/.test(text) ? String.fromCharCode(text.charCodeAt(0) & 0x1f) : text;
}

export function keysymOf(character: string): number {
  if (character === "\n") return KEYS.Enter.keysym;
  if (character === "\t") return KEYS.Tab.keysym;
  const point = character.codePointAt(0) ?? 0;
  return point < 0x100 ? point : 0x1000000 + point;
}

/** QEMU turns a keysym into a key of the American keyboard, and leaves Shift to the client. */
export const needsShift = (character: string): boolean => /^[A-Z~!@#$%^&*()_+{}|:"<>?]$/.test(character);

/** A phone's keyboard tells no keys, only how a text changed. */
export function textChange(before: string, after: string): { erased: number; added: string[] } {
  const [old, next] = [Array.from(before), Array.from(after)];
  let same = 0;
  while (same < old.length && old[same] === next[same]) same++;
  return { erased: old.length - same, added: next.slice(same) };
}

/** What came live while the log was read, without its start if the log ends with that. */
export function afterLog(log: Uint8Array, live: Uint8Array): Uint8Array {
  for (let size = Math.min(log.length, live.length); size > 0; size--)
    if (live.subarray(0, size).every((byte, index) => byte === log[log.length - size + index])) return live.subarray(size);
  return live;
}
