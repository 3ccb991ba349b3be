import type { Answer, Image } from "../../api/schema.ts";
import { usePool } from "../../store/live.ts";
import { type Loaded, useGet } from "../../store/hooks.ts";

export const isIso = (image: Image | undefined): boolean => image?.format === "iso";

export function useImages(): Loaded<Answer<"images">> {
  return useGet("/v1/images", [usePool().seen.history]);
}
