// Chooses the VMs that a person or a team may use.
import { useState } from "preact/hooks";
import { count } from "../../lib/format.ts";
import { search } from "../../lib/search.ts";
import { Button, Checkbox, Search } from "../../ui/index.ts";
import type { Access } from "./access.ts";
import "./access.css";

/** A list of this length fits in the dialog, and needs no filter. */
const SHORT_LIST = 6;

interface Props {
  legend: string;
  vms: readonly { id: string; name: string; tags?: string[] }[];
  access: Access;
  onChange: (access: Access) => void;
}

export function VmAccess({ legend, vms, access, onChange }: Props) {
  const [query, setQuery] = useState("");
  const shown = search(vms, query, ({ name, tags }) => [name, ...(tags ?? [])].join(" "));
  const allChosen = shown.every(({ id }) => access[id]);
  const chooseShown = () =>
    onChange({ ...access, ...Object.fromEntries(shown.map(({ id }) => [id, allChosen ? undefined : (access[id] ?? "use")])) });
  if (vms.length === 0) return null;

  return (
    <fieldset class="vm-access stack">
      <legend>{legend}</legend>
      {vms.length > SHORT_LIST && (
        <div class="row">
          <Search label="Filter the VMs" value={query} onInput={setQuery} />
          <Button small disabled={shown.length === 0} onClick={chooseShown}>
            {allChosen ? "Clear" : "Select"} {count(shown.length, "VM")}
          </Button>
        </div>
      )}
      <div class="vm-access-rows">
        {shown.map(({ id, name }) => (
          <div key={id} role="group" aria-label={name}>
            <Checkbox label={name} checked={Boolean(access[id])} onChange={(on) => onChange({ ...access, [id]: on ? "use" : undefined })} />
            {access[id] && (
              <Checkbox
                label="Can also start and stop it"
                checked={access[id] === "operate"}
                onChange={(on) => onChange({ ...access, [id]: on ? "operate" : "use" })}
              />
            )}
          </div>
        ))}
      </div>
      {vms.length > SHORT_LIST && (
        <p class="hint" role="status">
          {vms.filter(({ id }) => access[id]).length} of {count(vms.length, "VM")} selected
        </p>
      )}
    </fieldset>
  );
}
