import { useState } from "preact/hooks";
import { path, request } from "../../api/client.ts";
import { usePool } from "../../store/live.ts";
import { Dialog, FormDialog, Note, Select } from "../../ui/index.ts";
import { phraseMachines } from "../shared/sealing.ts";

/** A recovery phrase must never pass through a browser, so this only authorises one machine to create it on its own screen. */
export function NewPhrase({ onClose }: { onClose: () => void }) {
  const machines = phraseMachines(usePool().machines);
  const [name, setName] = useState(machines[0]?.name);
  const [open, setOpen] = useState(false);
  const allow = async () => {
    await request("POST", path`/v1/nodes/${name ?? ""}/new-paper`);
    setOpen(true);
    return "stay";
  };
  if (open) {
    const step = machines.find((machine) => machine.name === name)?.os ? (
      <>
        press <strong>p</strong>, then <strong>r</strong>, on its screen
      </>
    ) : (
      <>
        run <code>sudo ppn encryption rotate</code>
      </>
    );
    return (
      <Dialog title={`Go to ${name ?? ""}`} onClose={onClose}>
        <p>Within 10 minutes, {step}. Write down the new recovery phrase that appears.</p>
        <Note>Keep the old recovery phrase if you have it. You still need it to restore earlier backups.</Note>
      </Dialog>
    );
  }
  return (
    <FormDialog
      title="Create a new recovery phrase"
      action="Allow for 10 minutes"
      disabled={name === undefined}
      onSubmit={allow}
      onClose={onClose}
    >
      <p>
        Do this if your recovery phrase was lost or exposed, or if a machine was stolen while running. The pool gets a new key, and VMs keep
        running.
      </p>
      {name === undefined ? (
        <Note tone="warn">
          No suitable machine is online. Turn on one of your own machines. If the pool has sealed machines, it must be one of those.
        </Note>
      ) : (
        <Select
          label="Machine"
          hint="During this time, anyone at the machine can get the new recovery phrase without knowing the old one."
          value={name}
          options={machines.map((one) => [one.name, one.name])}
          onChange={setName}
        />
      )}
    </FormDialog>
  );
}
