import { ApiError } from "../../api/client.ts";

const NAME_MAX = 63;
const ENDINGS = /(\.(qcow2?|img|raw|iso|vmdk|vhdx?|vdi|ova|xz|gz|zst|bz2|zip))+$/i;

/** Derives a valid name from any text, such as a file name. */
export function nameLike(text: string, otherwise: string): string {
  const plain = text.replace(ENDINGS, "").normalize("NFKD").replace(/\p{M}/gu, "").toLowerCase();
  return (
    plain
      .replace(/[^a-z0-9]+/g, "-")
      .slice(0, NAME_MAX)
      .replace(/^-|-$/g, "") || otherwise
  );
}

export const isName = (name: string): boolean => name.length <= NAME_MAX && /^[a-z0-9]([a-z0-9-]*[a-z0-9])?$/.test(name);
export const nameAdvice = (name: string): string =>
  `Names can contain up to ${NAME_MAX} lowercase letters, digits and hyphens. Try ${nameLike(name, "one-like-this")}.`;

/** Rejects an invalid name instead of correcting it, because users will look for the name that they typed. */
export function checkedName(typed: string): string {
  const name = typed.trim();
  if (isName(name)) return name;
  throw new ApiError("invalid", nameAdvice(name));
}

/** "web", or "web-2" if that is taken. */
export function freeName(preferred: string, taken: readonly { name?: string }[]): string {
  const names = new Set(taken.map(({ name }) => name));
  let name = preferred.slice(0, NAME_MAX);
  for (let number = 2; names.has(name); number++) name = `${preferred.slice(0, NAME_MAX - 1 - String(number).length)}-${number}`;
  return name;
}

/** The images that a form can offer, with each name once. The API omits `name` if an image has none. */
export const namedImages = <T extends { name?: string }>(images: readonly T[]): (T & { name: string })[] =>
  images.filter(
    (image, index): image is T & { name: string } => !!image.name && images.findIndex(({ name }) => name === image.name) === index,
  );
