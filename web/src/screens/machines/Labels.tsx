import { useState } from "preact/hooks";
import { request } from "../../api/client.ts";
import type { Machine } from "../../api/schema.ts";
import { useMay } from "../../store/session.ts";
import { Button, Card, FormDialog, TextField } from "../../ui/index.ts";

const setLabel = (key: string, value: string | null) => request("PATCH", "/v1/labels", { [key]: value });

function LabelDialog({ onClose }: { onClose: () => void }) {
  const [key, setKey] = useState("");
  const [value, setValue] = useState("");
  return (
    <FormDialog title="Add a label" action="Add" onSubmit={() => setLabel(key, value)} onClose={onClose}>
      <TextField label="Key" placeholder="room" required value={key} onInput={setKey} />
      <TextField label="Value" placeholder="cellar" required value={value} onInput={setValue} />
    </FormDialog>
  );
}

/** A machine can change only its own labels. */
export function Labels({ machine }: { machine: Machine }) {
  const { operate } = useMay();
  const [adding, setAdding] = useState(false);
  const mine = operate && machine.self === true;
  // The machine's VLANs are stored as a label, but have their own setting.
  const labels = Object.entries(machine.labels).filter(([key]) => key !== "vlans" || !machine.vlans?.length);
  return (
    <Card
      title="Labels"
      actions={
        mine && (
          <Button small icon="plus" onClick={() => setAdding(true)}>
            Add a label
          </Button>
        )
      }
    >
      {labels.length > 0 && (
        <ul class="row">
          {labels.map(([key, value]) => (
            <li key={key} class="label">
              {key}={value}
              {mine && !machine.labels_by_admin?.includes(key) && (
                <Button small kind="quiet" icon="close" label={`Remove the label ${key}`} onClick={() => setLabel(key, null)} />
              )}
            </li>
          ))}
        </ul>
      )}
      <p class="hint">
        Use labels to control which machines a VM can run on.
        {operate &&
          !mine &&
          ("os" in machine ? (
            ` To change them, use a device that connects through ${machine.name}.`
          ) : (
            <>
              {" "}
              To change them, run <code>ppn label</code> or <code>ppn web</code> on {machine.name}.
            </>
          ))}
      </p>
      {adding && <LabelDialog onClose={() => setAdding(false)} />}
    </Card>
  );
}
