import { useState } from "preact/hooks";
import { path, request, toError } from "../../api/client.ts";
import type { Answer, Port, Vm } from "../../api/schema.ts";
import { type Loaded, useGet, useTick } from "../../store/hooks.ts";
import { usePool } from "../../store/live.ts";
import { useMay } from "../../store/session.ts";
import { Card, Choices, Copy, ErrorNote, Facts, FormDialog, Note, Prose, Select, TextField } from "../../ui/index.ts";
import { lanFault, officeHosts } from "../app/office.ts";
import { Audience } from "../shared/Audience.tsx";
import { machineOptions, useForm } from "../shared/hooks.ts";
import { Opens } from "../shared/Opens.tsx";
import { InternalDomain } from "./InternalDomain.tsx";
import { Password } from "./Password.tsx";
import type { VmDialog } from "./Power.tsx";
import { isOutOfReach, portEndpoints } from "./words.ts";

const KINDS = [
  { value: "port", title: "A port", text: "For your office or the internet" },
  { value: "domain", title: "A domain", text: "For a website with HTTPS" },
];

function freePort(ports: Port[]): string {
  let free = 8080;
  while (ports.some(({ port }) => port === free)) free++;
  return String(free);
}

type PublishForm = Record<"kind" | "port" | "inside" | "protocol" | "domain" | "node" | "audience", string>;

function PortFields({ form, set, bind }: ReturnType<typeof useForm<PublishForm>>) {
  const number = { type: "number", min: 1, max: 65535, required: true } as const;
  return (
    <div class="fields">
      <TextField label="External port" {...number} {...bind("port")} />
      <TextField label="Port in the VM" {...number} {...bind("inside")} />
      <Select
        label="Protocol"
        value={form.protocol}
        options={[
          ["tcp", "TCP"],
          ["udp", "UDP"],
        ]}
        onChange={set("protocol")}
      />
    </div>
  );
}

function Publish({ vm, ports, onDone, onClose }: VmDialog & { ports: Port[]; onDone: () => void }) {
  const audience = ports.some((port) => port.domain && !port.internal) ? "public" : "internal";
  const initial: PublishForm = { kind: "port", port: freePort(ports), inside: "80", protocol: "tcp", domain: "", node: "", audience };
  const { form, set, bind } = useForm(initial);
  const { machines } = usePool();
  const isPort = form.kind === "port";
  const internal = !isPort && form.audience === "internal";
  // The daemon refuses to redirect a port. Submitting the same values again confirms it.
  const [refused, setRefused] = useState<typeof form>();
  const replace = refused === form;
  const publish = async () => {
    const domain = form.domain
      .trim()
      .toLowerCase()
      .replace(/^https?:\/\/|\/$/g, "");
    const what = isPort ? { port: Number(form.port), vm_port: Number(form.inside), protocol: form.protocol } : { domain, internal };
    try {
      await request("POST", path`/v1/vms/${vm.id}/ports`, { ...what, node: form.node || undefined, ...(replace && { replace }) });
    } catch (thrown) {
      if (toError(thrown).cause_code !== "port-published") throw thrown;
      setRefused(form);
      return "stay";
    }
    onDone();
    return undefined;
  };
  const who = !isPort ? "Anyone on the internet" : form.node ? `Anyone who can reach ${form.node}` : "Anyone on your office network";
  return (
    <FormDialog
      title={`Publish ${vm.name}`}
      action={replace ? "Replace the port" : "Publish"}
      danger={replace}
      onClose={onClose}
      onSubmit={publish}
    >
      <Choices label="What to publish" value={form.kind} options={KINDS} onChange={set("kind")} />
      {isPort ? (
        <PortFields form={form} set={set} bind={bind} />
      ) : (
        <>
          <TextField label="Domain" required placeholder="shop.example.com" {...bind("domain")} />
          <Audience value={form.audience} mayKeep={false} onChange={set("audience")} />
        </>
      )}
      <Select
        label="Listen on"
        value={form.node}
        options={machineOptions(machines, isPort ? "Its own address on the office network" : "The machine with a public address")}
        onChange={set("node")}
      />
      <Note tone="warn">
        {internal
          ? `Anyone on your office network will be able to connect to port 443 on ${vm.name}. The public machine only forwards the challenges for its certificate.`
          : `${who} will be able to connect to ${isPort ? `port ${form.inside}` : "ports 80 and 443"} on ${vm.name}.`}
      </Note>
      {replace && (
        <Note tone="warn">
          Port {form.port} already leads to another port of {vm.name}. If you replace it, that service is no longer reachable there. To keep
          both, choose another external port.
        </Note>
      )}
    </FormDialog>
  );
}

function Published({ vm, port, onDone }: { vm: Vm; port: Port; onDone: () => void }) {
  const name = port.domain || `port ${port.port}${port.protocol === "udp" ? "/udp" : ""}`;
  const close = async () => {
    await request(
      "DELETE",
      port.domain
        ? path`/v1/vms/${vm.id}/ports?domain=${port.domain}`
        : path`/v1/vms/${vm.id}/ports?port=${port.port}&protocol=${port.protocol}`,
    );
    onDone();
  };
  const dialog = (onClose: () => void) => (
    <FormDialog title={`Unpublish ${name}`} action="Unpublish" danger onClose={onClose} onSubmit={close}>
      <p>{vm.name} will no longer be reachable at this address. The VM keeps running.</p>
    </FormDialog>
  );
  const records = port.addresses.map((address) => `${address.includes(":") ? "AAAA" : "A"} ${address}`).join(", ");
  return (
    <li>
      <div>
        {portEndpoints(port).map(({ text, link }) => (
          <div key={text}>
            <strong>
              {link ? (
                <a href={link} target="_blank" rel="noreferrer">
                  {text}
                </a>
              ) : (
                text
              )}
            </strong>
          </div>
        ))}
        {port.internal && <InternalDomain port={port} />}
        <span class="hint">
          {port.domain
            ? !port.internal && records && `Set these records at your DNS provider: ${records}`
            : `Forwards to port ${port.vm_port}${port.protocol === "udp" ? " (UDP)" : ""}${port.lan_only ? ", from the office network only" : ""}`}
        </span>
        {port.protocol === "tcp" && port.port === 445 && (
          <span class="hint">
            Windows treats this as an internet address, so Microsoft Office blocks macros in files opened from it. On each PC, add the
            address under Internet Options › Security › Local intranet › Sites › Advanced.
          </span>
        )}
        {port.problem && (
          <span class="hint warn toned">
            <Prose text={`Not responding: ${port.problem}`} advice={port.problem_advice} />
          </span>
        )}
      </div>
      {useMay().operate && !isOutOfReach(vm) && (
        <Opens small label={`Unpublish ${name}`} dialog={dialog}>
          Unpublish
        </Opens>
      )}
    </li>
  );
}

export function usePorts(vm: Vm): Loaded<unknown> & { ports: Port[] } {
  const all = useGet<Answer<"ports">>("/v1/ports", [usePool().seen.history, vm.state, vm.node, useTick(15_000)]);
  return { ...all, ports: all.data?.ports.filter((port) => port.vm_id === vm.id) ?? [] };
}

function AddressFacts({ vm }: { vm: Vm }) {
  const { own } = useMay();
  const office = officeHosts(vm, undefined);
  const named = !vm.by_id_only && /^[a-z0-9-]+$/.test(vm.name);
  const ownAccounts = vm.no_cloud_init || vm.from_iso;
  const password = (
    <Opens small dialog={(close) => <Password vm={vm} onClose={close} />}>
      Set password
    </Opens>
  );
  return (
    <Facts
      rows={[
        [
          "In the office",
          vm.lan &&
            (office ? (
              <Copy text={office.address} what="the office address" />
            ) : (
              (lanFault(vm) ?? "The address is assigned by your router.")
            )),
        ],
        [
          "Name",
          named &&
            (vm.app_url ? (
              `${vm.name}.ppn`
            ) : (
              <a href={`http://${vm.name}.ppn`} target="_blank" rel="noreferrer">
                {vm.name}.ppn
              </a>
            )),
        ],
        ["IPv4", vm.ipv4 && <Copy text={vm.ipv4} what="the IPv4 address" />],
        ["IPv6", !ownAccounts && vm.ipv6 && <Copy text={vm.ipv6} what="the IPv6 address" />],
        [
          "Log in",
          ownAccounts ? "Use an account created inside the VM" : <Copy text={`ppn ssh ${named ? vm.name : vm.id}`} what="the command" />,
        ],
        [
          "User",
          !ownAccounts && (
            <div class="row">
              {vm.user}
              {own && vm.state === "running" && password}
            </div>
          ),
        ],
      ]}
    />
  );
}

export function Address({ vm }: { vm: Vm }) {
  const { data, error, reload, ports } = usePorts(vm);
  const { operate } = useMay();
  if (!vm.ipv4 && !vm.ipv6) return null;
  const publish = (
    <Opens small icon="globe" dialog={(close) => <Publish vm={vm} ports={ports} onDone={reload} onClose={close} />}>
      Publish
    </Opens>
  );
  return (
    <Card title="Address" actions={operate && !isOutOfReach(vm) && publish}>
      <AddressFacts vm={vm} />
      <ErrorNote error={error} />
      {ports.length > 0 && (
        <>
          <h3>Published</h3>
          <ul class="rows">
            {ports.map((port) => (
              <Published key={`${port.domain}:${port.port}/${port.protocol}`} vm={vm} port={port} onDone={reload} />
            ))}
          </ul>
        </>
      )}
      {data !== undefined && ports.length === 0 && !vm.lan && (
        <p class="hint">Nothing is published, so this VM is only reachable from within the pool.</p>
      )}
    </Card>
  );
}
