import { Checkbox, TextField } from "../../ui/index.ts";
import type { TypedFirewall } from "./firewall.ts";

export function BlockInternet(box: { checked: boolean; onChange: (checked: boolean) => void }) {
  return (
    <Checkbox
      label="Block the internet"
      hint="The VM gets no address on the office network. You can still connect to it, and its published ports work."
      {...box}
    />
  );
}

export function FirewallFields({ value, onChange }: { value: TypedFirewall; onChange: (value: TypedFirewall) => void }) {
  return (
    <>
      <BlockInternet checked={value.noInternet} onChange={(noInternet) => onChange({ ...value, noInternet })} />
      <TextField
        label="Allowed addresses"
        rows={2}
        placeholder="192.168.1.50:9100"
        hint="Printers or servers in the office that the VM may reach, one per line. Leave out the port to allow all ports."
        value={value.rules}
        onInput={(rules) => onChange({ ...value, rules })}
      />
    </>
  );
}
