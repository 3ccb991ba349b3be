import { Select } from "../../ui/index.ts";

/** Who can open a domain. "" leaves a VM's domains as they are. */
export function Audience({ value, mayKeep, onChange }: { value: string; mayKeep: boolean; onChange: (value: string) => void }) {
  const options: [string, string][] = [
    ["internal", "Only the office and permitted devices"],
    ["public", "Anyone on the internet"],
  ];
  return <Select label="Who can open it" value={value} options={mayKeep ? [["", "Unchanged"], ...options] : options} onChange={onChange} />;
}
