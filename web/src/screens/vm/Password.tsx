import { useState } from "preact/hooks";
import { command, path, request } from "../../api/client";
import { Checkbox, FormDialog, TextField, toast } from "../../ui";
import type { VmDialog } from "./Power";

export function Password({ vm, onClose }: VmDialog) {
  const [password, setPassword] = useState("");
  const [shown, setShown] = useState(false);
  const set = async () => {
    const { password_hash } = await command<{ password_hash: string }>("login", { password });
    const { user } = await request<{ user: string }>("POST", path`/v1/vms/${vm.id}/password`, { password_hash });
    toast(`The user ${user} has the new password.`);
  };
  return (
    <FormDialog title={`Password of ${vm.name}`} action="Set password" disabled={password.trim() === ""} onClose={onClose} onSubmit={set}>
      <TextField
        label="New password"
        type={shown ? "text" : "password"}
        hint={`For the user ${vm.user ?? "ppn"} at the console. It works at once.`}
        value={password}
        onInput={setPassword}
      />
      <Checkbox label="Show what I type" checked={shown} onChange={setShown} />
    </FormDialog>
  );
}
