import { useState } from "preact/hooks";
import { command, path, request } from "../../api/client.ts";
import type { Answer } from "../../api/schema.ts";
import { Checkbox, FormDialog, TextField, toast } from "../../ui/index.ts";
import type { VmDialog } from "./Power.tsx";

export function Password({ vm, onClose }: VmDialog) {
  const [password, setPassword] = useState("");
  const [shown, setShown] = useState(false);
  const set = async () => {
    const { password_hash } = await command<{ password_hash: string }>("login", { password });
    const { user } = await request<Answer<"vm_password">>("POST", path`/v1/vms/${vm.id}/password`, { password_hash });
    toast(`Password changed for the user ${user}.`);
  };
  return (
    <FormDialog title={`Password for ${vm.name}`} action="Set password" disabled={password.trim() === ""} onClose={onClose} onSubmit={set}>
      <TextField
        label="New password"
        type={shown ? "text" : "password"}
        hint={`The console password for the user ${vm.user ?? "ppn"}. The change takes effect immediately.`}
        value={password}
        onInput={setPassword}
      />
      <Checkbox label="Show password" checked={shown} onChange={setShown} />
    </FormDialog>
  );
}
