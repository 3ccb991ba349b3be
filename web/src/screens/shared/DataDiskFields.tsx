import { bytes } from "../../lib/format.ts";
import { Button, TextField } from "../../ui/index.ts";
import { DATA_DISKS_MAX, gibText } from "./sizes.ts";

interface Props {
  /** As typed, in GiB. */
  sizes: string[];
  /** The sizes and offsets of the disks that the VM already has. Those can only grow. */
  existing?: number[];
  offsets?: number[];
  onInput: (sizes: string[]) => void;
}

export function DataDiskFields({ sizes, existing = [], offsets = [], onInput }: Props) {
  const field = (size: string, index: number) => {
    const [start = 0, end] = offsets.slice(index);
    const present = existing[index];

    return (
      <TextField
        key={index}
        label={`Data disk ${index + 1} (GiB)`}
        type="number"
        required
        min={present === undefined ? 0.001 : Number(gibText(present))}
        step="any"
        hint={end === undefined ? undefined : `Up to ${bytes(end - start)}`}
        value={size}
        onInput={(value) => onInput(sizes.map((old, at) => (at === index ? value : old)))}
      />
    );
  };

  return (
    <>
      {sizes.length > 0 && <div class="fields">{sizes.map(field)}</div>}
      <div class="row">
        <Button small disabled={sizes.length >= DATA_DISKS_MAX} onClick={() => onInput([...sizes, "20"])}>
          Add a data disk
        </Button>
        {sizes.length > existing.length && (
          <Button small onClick={() => onInput(sizes.slice(0, -1))}>
            Remove data disk {sizes.length}
          </Button>
        )}
      </div>
    </>
  );
}
