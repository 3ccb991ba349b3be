// The dialogs for choosing the guest's keyboard layout, and for typing text on its screen.
import { useState } from "preact/hooks";
import { path, request } from "../../api/client.ts";
import type { Keyboard, Vm } from "../../api/schema.ts";
import { FormDialog, Select, TextField } from "../../ui/index.ts";
import type { Display } from "./display.ts";

export function Layout({ vm, keyboard, onDone, onClose }: { vm: Vm; keyboard: Keyboard; onDone: () => void; onClose: () => void }) {
  const [layout, setLayout] = useState(keyboard.layout);
  return (
    <FormDialog
      title={`Keyboard layout for ${vm.name}`}
      action="Save"
      onClose={onClose}
      onSubmit={() => request("PUT", path`/v1/vms/${vm.id}/keyboard`, { layout }).then(onDone)}
    >
      <p>
        If the wrong characters appear when you type, select the layout that is configured inside the VM. It does not have to match your own
        keyboard.
      </p>
      <Select
        label="Layout used in the VM"
        value={layout}
        options={keyboard.layouts.map(({ name, title }) => [name, title])}
        onChange={setLayout}
      />
    </FormDialog>
  );
}

export function TypeText({ keyboard, display, onClose }: { keyboard: Keyboard; display: Display; onClose: () => void }) {
  const [text, setText] = useState("");
  const layout =
    keyboard.layout === "other"
      ? "The text is typed using the US layout. If the VM uses a different one, select it under Layout first. "
      : "";
  return (
    <FormDialog
      title="Type text on the screen"
      action="Type it"
      disabled={text === ""}
      onClose={onClose}
      onSubmit={() => Promise.resolve(display.type?.(text))}
    >
      <TextField label="Text" rows={3} hint={`${layout}Each line break is sent as Enter.`} value={text} onInput={setText} />
    </FormDialog>
  );
}
