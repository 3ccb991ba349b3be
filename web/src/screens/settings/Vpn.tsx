import { request } from "../../api/client";
import { capital } from "../../lib/format";
import { useMay } from "../../store/session";
import { Button, Card, Empty, Facts, FormDialog, Note, TextField } from "../../ui";
import { useForm } from "../shared/hooks";
import { Opens } from "../shared/Opens";

/** A machine that is rented or may not operate knows only the first two. */
export interface VpnState {
  on: boolean;
  node: string;
  address?: string;
  endpoint?: string;
  router?: string;
  reached?: boolean;
  machines?: string[];
}

function Endpoint({ state, onChange, onClose }: { state: VpnState; onChange: () => void; onClose: () => void }) {
  const { form, bind } = useForm({ endpoint: state.router ? (state.endpoint ?? "") : "" });
  return (
    <FormDialog
      title="Where devices connect"
      action="Save"
      onClose={onClose}
      onSubmit={() => request("POST", "/v1/vpn", { endpoint: form.endpoint.trim() }).then(onChange)}
    >
      <TextField
        label="Public name or address of your router"
        required
        hint="Existing devices will continue to use the old address."
        {...bind("endpoint")}
      />
    </FormDialog>
  );
}

export function Vpn({ state, onChange }: { state: VpnState; onChange: () => void }) {
  const may = useMay();
  const { address, router, machines = [] } = state;
  if (!state.on) {
    const switchOn = may.operate && (
      <Button kind="primary" onClick={() => request("POST", "/v1/vpn/on", {}).then(onChange)}>
        Turn on the VPN
      </Button>
    );
    return (
      <Card title="VPN">
        <Empty icon="phone" title="Each device depends on one machine" actions={switchOn}>
          With the VPN, devices stay connected through another machine in your office if one fails. The VPN applies to devices you add from
          then on, and requires one change to your router’s settings.
        </Empty>
      </Card>
    );
  }
  if (address === undefined) return null;
  const change = may.own && (
    <Opens small dialog={(close) => <Endpoint state={state} onChange={onChange} onClose={close} />}>
      Change the public address
    </Opens>
  );
  return (
    <Card title="VPN" actions={change}>
      <Facts
        rows={[
          ["Devices connect to", router ? state.endpoint : `${state.endpoint}, only in your office`],
          ["Machines", machines.map((name) => (name === state.node ? `${name} (active)` : name)).join(", ")],
          [
            "Your router",
            router
              ? `${capital(router)}. Do not assign that address to any other device.`
              : `Do not assign ${address} to any other device.`,
          ],
        ]}
      />
      {router && !state.reached && (
        <Note tone="warn">
          No device has connected through your router yet. Configure the router, then test with a phone on mobile data.
        </Note>
      )}
      {machines.length < 2 && (
        <Note tone="warn">To keep the VPN available if a machine fails, add a second machine of your own to the same network.</Note>
      )}
    </Card>
  );
}
