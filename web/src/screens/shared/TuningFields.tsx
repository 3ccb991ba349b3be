import { TextField } from "../../ui/index.ts";
import type { TypedTuning } from "./tuning.ts";

export function TuningFields({ value, onInput }: { value: TypedTuning; onInput: (value: TypedTuning) => void }) {
  const field = (key: keyof TypedTuning) => ({
    type: "number" as const,
    min: 0,
    value: value[key],
    onInput: (text: string) => onInput({ ...value, [key]: text }),
  });
  return (
    <>
      <TextField
        label="Priority"
        placeholder="0"
        max={100}
        hint="From 0 to 100. After a power cut or a failover, VMs with a higher priority start first and get the available memory."
        {...field("priority")}
      />
      <TextField
        label="Minimum memory (MiB)"
        placeholder="Never shrink"
        step="any"
        hint="While a machine is down, PPN may shrink the VM to this size, so that more VMs can run."
        {...field("min_memory_bytes")}
      />
      <div class="fields">
        <TextField label="I/O limit (MiB/s)" placeholder="No limit" step="any" {...field("io_limit_bytes_per_s")} />
        <TextField label="I/O limit (operations/s)" placeholder="No limit" {...field("iops_limit")} />
      </div>
    </>
  );
}
