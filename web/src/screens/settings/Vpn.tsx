import { request } from "../../api/client.ts";
import type { Answer } from "../../api/schema.ts";
import { capital } from "../../lib/format.ts";
import { useMay } from "../../store/session.ts";
import { Button, Card, Empty, Facts, FormDialog, Note, Select, TextField } from "../../ui/index.ts";
import { useForm } from "../shared/hooks.ts";
import { Opens } from "../shared/Opens.tsx";

/** A machine that is rented or does not have the `operate` permission reports only `on` and `node`. */
export type VpnState = Answer<"vpn">;

/** Where new devices connect: through the named relay, or through the router if `relay` is empty. */
export function useRemoteAccess(state: VpnState | undefined, optional = false) {
  const relays = state?.relays ?? [];
  const preferred = relays.find((name) => name === state?.relay) ?? relays[0] ?? "";
  const usesRouter = Boolean(state?.router) && !state?.office_only;
  const { form, set, bind } = useForm({
    relay: usesRouter ? "" : preferred,
    router: usesRouter ? (state?.endpoint ?? "") : "",
    host: preferred === state?.relay ? (state.relay_host ?? "") : "",
  });

  const chooseRelay = (relay: string) => {
    set("relay")(relay);
    set("host")(relay === state?.relay ? (state.relay_host ?? "") : "");
  };

  const save = async () => {
    if (form.relay) await request("POST", "/v1/vpn", { relay: form.relay, endpoint: form.host.trim() });
    else if (form.router.trim()) await request("POST", "/v1/vpn", { endpoint: form.router.trim() });
  };

  const fields = (
    <>
      {relays.length > 0 && (
        <Select
          label="Remote access"
          value={form.relay}
          options={[
            ...relays.map((name): [string, string] => [name, `Through the relay ${name} (no router changes)`]),
            ["", "Through your router (needs port forwarding)"],
          ]}
          onChange={chooseRelay}
        />
      )}
      {form.relay ? (
        <TextField label="DNS name of the relay" hint="Optional. Recommended if the relay’s address can change." {...bind("host")} />
      ) : (
        <TextField
          label="Public name or address of your router"
          required={!optional}
          hint={optional ? "If you leave this empty, the device will work only inside the office." : undefined}
          {...bind("router")}
        />
      )}
      {state?.relay && form.relay && form.relay !== state.relay && (
        <Note tone="warn">Devices that connect through {state.relay} will be disconnected until you change their endpoint.</Note>
      )}
    </>
  );
  return { fields, save };
}

interface DialogProps {
  state: VpnState;
  onChange: () => void;
  onClose: () => void;
}

function RemoteAccess({ state, onChange, onClose }: DialogProps) {
  const { fields, save } = useRemoteAccess(state);
  return (
    <FormDialog title="Remote access" action="Save" onClose={onClose} onSubmit={() => save().then(onChange)}>
      {fields}
      <p class="hint">Existing devices will continue to use the old address.</p>
    </FormDialog>
  );
}

function StopRelay({ state, onChange, onClose }: DialogProps) {
  const stop = () => request("POST", "/v1/vpn", { no_relay: true }).then(onChange);
  return (
    <FormDialog title="Stop using the relay" action="Stop" danger onClose={onClose} onSubmit={stop}>
      <p>Devices that connect through {state.relay} will be disconnected. This may include the device that you are using now.</p>
    </FormDialog>
  );
}

function endpointText({ endpoint = "", office_only, relayed, relay }: VpnState): string {
  if (relayed) return `${endpoint}, through the relay ${relay}`;
  return office_only ? `${endpoint}, only in your office` : endpoint;
}

function routerText({ relayed, router, address }: VpnState): string {
  if (relayed) return "No changes are needed.";
  return router ? `${capital(router)}. Do not assign that address to any other device.` : `Do not assign ${address} to any other device.`;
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
          then on. Remote access needs either a relay or one change to your router’s settings.
        </Empty>
      </Card>
    );
  }
  if (address === undefined) return null;
  const change = may.own && (
    <>
      <Opens small dialog={(close) => <RemoteAccess state={state} onChange={onChange} onClose={close} />}>
        Set up remote access
      </Opens>
      {state.relay && (
        <Opens small kind="quiet" dialog={(close) => <StopRelay state={state} onChange={onChange} onClose={close} />}>
          Stop using the relay
        </Opens>
      )}
    </>
  );
  return (
    <Card title="VPN" actions={change}>
      <Facts
        rows={[
          ["Devices connect to", endpointText(state)],
          ["Machines", machines.map((name) => (name === state.node ? `${name} (active)` : name)).join(", ")],
          ["Your router", routerText(state)],
        ]}
      />
      {router && !state.reached && (
        <Note tone="warn">
          No device has connected through your router yet. Configure the router, then test with a phone on mobile data.
        </Note>
      )}
      {machines.length < 2 && (
        <Note tone="warn">
          To keep the VPN available if a machine fails, add a second machine of your own{!state.relayed && " to the same network"}.
        </Note>
      )}
    </Card>
  );
}
