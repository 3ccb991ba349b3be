import { list } from "../../lib/format.ts";
import { isRented } from "../../lib/states.ts";
import { usePool } from "../../store/live.ts";
import { Checkbox } from "../../ui/index.ts";

interface Props {
  /** What the provider could read. */
  what: string;
  checked: boolean;
  onChange: (checked: boolean) => void;
}

/** Shown only if the pool has a rented machine. */
export function AllowRented({ what, ...choice }: Props) {
  const names = usePool()
    .machines.filter(isRented)
    .map(({ name }) => name);
  if (names.length === 0) return null;

  return <Checkbox label="Allow rented machines" hint={`The provider of ${list(names)} could then read ${what}.`} {...choice} />;
}
