import { Checkbox, Select } from "../../ui/index.ts";

const HINT = "Reserves space only for the data on the disk, instead of its full size. The VM pauses if its machine runs out of space.";

export function ThinDisk({ checked, onChange }: { checked: boolean; onChange: (checked: boolean) => void }) {
  return <Checkbox label="Thin disk" hint={HINT} checked={checked} onChange={onChange} />;
}

/** For a restore, because the list of backups does not say which are thin. Undefined keeps the backup's setting. */
export function ThinOverride({ value, onChange }: { value: boolean | undefined; onChange: (thin: boolean | undefined) => void }) {
  return (
    <Select
      label="Thin disk"
      hint={HINT}
      value={String(value ?? "")}
      options={[
        ["", "As in the backup"],
        ["true", "Yes"],
        ["false", "No"],
      ]}
      onChange={(chosen) => onChange(chosen === "" ? undefined : chosen === "true")}
    />
  );
}
