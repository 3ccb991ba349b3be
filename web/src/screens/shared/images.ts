import { usePool } from "../../store/live";
import { type Loaded, useGet } from "../../store/hooks";

export interface Image {
  name: string;
  sha256: string;
  size_bytes: number;
  format: string;
  firmware?: string;
  here: boolean;
  nodes: string[];
  used_by: number;
  damaged?: boolean;
}

export const isIso = (image: Image | undefined): boolean => image?.format === "iso";

export function useImages(): Loaded<{ images: Image[] }> {
  return useGet("/v1/images", [usePool().seen.history]);
}
