import { path, request } from "../../api/client.ts";
import type { Machine } from "../../api/schema.ts";
import { isDown } from "../../lib/states.ts";
import { useMay } from "../../store/session.ts";
import { FormDialog, Note } from "../../ui/index.ts";
import { Opens } from "../shared/Opens.tsx";

interface Props {
  node: string;
  onClose: () => void;
}

const STATES = {
  known: "Known",
  assumed: "None has answered",
  waiting: "None has answered, so no VMs or ports are offered to this network",
  unknown: "Unknown, so no VMs or ports are offered to this network",
};

export function AcceptRouter({ node, onClose }: Props) {
  return (
    <FormDialog
      title={`Is ${node} on your own network?`}
      action="Accept the router"
      onClose={onClose}
      onSubmit={() => request("POST", path`/v1/nodes/${node}/router`)}
    >
      <p>Accept the router if you have replaced it, or if {node} has moved to another office of yours.</p>
      <Note tone="warn">
        Everyone on that network can then reach the machine’s published ports and its VMs’ LAN interfaces, including shared folders. Do not
        accept the router of a hotel or a customer.
      </Note>
    </FormDialog>
  );
}

function RefuseRouter({ node, onClose }: Props) {
  return (
    <FormDialog
      title={`Refuse the router of ${node}?`}
      action="Refuse the router"
      danger
      onClose={onClose}
      onSubmit={() => request("DELETE", path`/v1/nodes/${node}/router`)}
    >
      <p>The network that {node} is on now loses access to its published ports and its VMs’ LAN interfaces. The VMs keep running.</p>
    </FormDialog>
  );
}

export function Router({ machine, state }: { machine: Machine; state: keyof typeof STATES }) {
  const { operate } = useMay();
  const closed = state === "unknown" || state === "waiting";
  const Decide = closed ? AcceptRouter : RefuseRouter;

  return (
    <div class="row">
      {STATES[state]}
      {operate && !isDown(machine) && state !== "assumed" && (
        <Opens small dialog={(close) => <Decide node={machine.name} onClose={close} />}>
          {closed ? "Accept" : "Refuse"}
        </Opens>
      )}
    </div>
  );
}
