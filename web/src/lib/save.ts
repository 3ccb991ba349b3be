/** The browser has begun to save the file by then. */
const SAVE_MS = 60_000;

/** Lets the browser download it as a file of this name. */
export function save(blob: Blob, name: string): void {
  const link = Object.assign(document.createElement("a"), { href: URL.createObjectURL(blob), download: name });
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), SAVE_MS);
}
