// The daemon's advice names flags of ppn. On the page these are fields.
import { ApiError, toError } from "../../api/client";

const FIELDS: [flag: RegExp, field: string][] = [
  [/ with --password-file/, ""],
  [/add --system-disk/, "allow the machine’s own disk"],
  [/add --ca FILE/, "give the certificate of the server"],
  [/--allow-emulation/, "allow emulation"],
  [/with --node \S+/, "under More options"],
];

export const withoutFlags = (text: string): string => FIELDS.reduce((said, [flag, field]) => said.replace(flag, field), text);

export function throwWithoutFlags(thrown: unknown): never {
  const { code, message, status } = toError(thrown);
  throw new ApiError(code, withoutFlags(message), status);
}
