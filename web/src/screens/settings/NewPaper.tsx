import { useState } from "preact/hooks";
import { path, request } from "../../api/client";
import { usePool } from "../../store/live";
import { Dialog, FormDialog, Note, Select } from "../../ui";
import { paperMachines } from "../shared/sealing";

/** The words never go through a browser, so the page only lets one machine's screen make them. */
export function NewPaper({ onClose }: { onClose: () => void }) {
  const machines = paperMachines(usePool().machines);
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
        <p>Within 10 minutes, {step}. Write down the new words that it shows.</p>
        <Note>Keep the old paper if you have it: backups from before today still need it.</Note>
      </Dialog>
    );
  }
  return (
    <FormDialog title="Make a new paper" action="Allow it for 10 minutes" disabled={name === undefined} onSubmit={allow} onClose={onClose}>
      <p>For a paper that was lost or seen, or after a running machine was stolen. The pool gets a new key, and VMs run on.</p>
      {name === undefined ? (
        <Note tone="warn">No machine can do it now. Switch on one of your own, or a sealed one if you have any.</Note>
      ) : (
        <Select
          label="Machine"
          hint="Whoever sits at it meanwhile gets the new words, without the old paper."
          value={name}
          options={machines.map((one) => [one.name, one.name])}
          onChange={setName}
        />
      )}
    </FormDialog>
  );
}
