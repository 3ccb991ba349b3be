import { path, request } from "../../api/client";
import { usePool } from "../../store/live";
import { Checkbox, FormDialog, Note } from "../../ui";
import { useForm } from "../shared/hooks";

const RIGHTS = [
  ["host", "Runs VMs", "It may also hold copies."],
  ["operate", "Controls the pool", "It may start, read and remove all VMs."],
  ["relay", "Relays", "It passes on packets, which it cannot read, between machines that cannot meet."],
  ["rented", "Is rented", "Its provider can read it, so it gets no private VMs and no keys."],
] as const;

type Right = (typeof RIGHTS)[number][0];

export function RightsDialog({ node, onClose }: { node: string; onClose: () => void }) {
  const machine = usePool().machines.find(({ name }) => name === node);
  const had = (right: Right) => machine?.rights?.split(",").includes(right) === true;
  const { form, set } = useForm({ host: had("host"), operate: had("operate"), relay: had("relay"), rented: had("rented") });
  const rights =
    RIGHTS.map(([right]) => right)
      .filter((right) => form[right])
      .join(",") || "none";
  const exposes = form.rented ? form.operate : had("rented");
  const demotes = had("operate") && (!form.operate || (form.rented && !had("rented")));
  // The page could not undo that.
  const needed = machine?.admin_key ? "holds the admin key" : machine?.self && "serves this page";
  const change = (right: Right) => (on: boolean) => {
    set(right)(on);
    if (right === "rented" && on) set("operate")(false);
  };
  return (
    <FormDialog
      title={`Rights of ${node}`}
      action="Save"
      danger={exposes}
      disabled={demotes && Boolean(needed)}
      onClose={onClose}
      onSubmit={() => request("POST", path`/v1/nodes/${machine?.id ?? node}/rights`, { rights })}
    >
      {RIGHTS.map(([right, label, hint]) => (
        <Checkbox key={right} label={label} hint={hint} checked={form[right]} onChange={change(right)} />
      ))}
      {exposes && <Note tone="warn">The provider of {node} could then read your VMs.</Note>}
      {demotes && needed && (
        <Note tone="warn">
          {node} {needed}, so it must stay your own and in control.
        </Note>
      )}
      {demotes && !needed && <Note tone="warn">{node} then leaves the VPN. A device that connects only through it sees only its VMs.</Note>}
    </FormDialog>
  );
}
