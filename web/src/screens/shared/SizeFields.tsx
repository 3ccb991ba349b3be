import { TextField } from "../../ui/index.ts";
import type { TypedSize } from "./sizes.ts";

export function SizeFields({ size, onInput }: { size: TypedSize; onInput: (size: TypedSize) => void }) {
  const field = (key: "cpus" | "memory" | "disk") => ({
    type: "number" as const,
    required: true,
    value: size[key],
    onInput: (value: string) => onInput({ ...size, [key]: value }),
  });
  return (
    <div class="fields">
      <TextField label="CPUs" min={1} max={64} {...field("cpus")} />
      {size.memoryInMib ? (
        <TextField label="Memory (MiB)" min={16} {...field("memory")} />
      ) : (
        <TextField label="Memory (GiB)" min={0.016} step="any" {...field("memory")} />
      )}
      <TextField label="Disk (GiB)" min={0.001} step="any" {...field("disk")} />
    </div>
  );
}
