import { path, request } from "../../api/client.ts";
import { usePool } from "../../store/live.ts";
import { Checkbox, FormDialog, Note } from "../../ui/index.ts";
import { useForm } from "../shared/hooks.ts";
import { RELAY_HINT } from "./paths.ts";

const RIGHTS = [
  ["host", "Runs VMs", "Can also store replicas."],
  ["operate", "Controls the pool", "Can start, read and remove any VM."],
  ["relay", "Relays traffic", RELAY_HINT],
  ["rented", "Is rented", "Receives no private VMs or keys, because the provider can read its data."],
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
  // These machines must keep control of the pool, because the web UI could not give it back to them.
  const needed = machine?.admin_key ? "holds the admin key" : machine?.self && "serves this web UI";
  const change = (right: Right) => (on: boolean) => {
    set(right)(on);
    if (right === "rented" && on) set("operate")(false);
  };
  return (
    <FormDialog
      title={`Permissions for ${node}`}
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
          {node} {needed}, so it must keep control of the pool and cannot be marked as rented.
        </Note>
      )}
      {demotes && !needed && (
        <Note tone="warn">{node} will leave the VPN. Devices that connect only through this machine will see only the VMs on it.</Note>
      )}
    </FormDialog>
  );
}
