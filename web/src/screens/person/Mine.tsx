// The web UI for a person's device. Such a device does not receive events, so it polls.
import { useEffect, useState } from "preact/hooks";
import type { Answer, Vm } from "../../api/schema.ts";
import { href, useRoute } from "../../lib/route.ts";
import { vmState } from "../../lib/states.ts";
import { useGet, useTick } from "../../store/hooks.ts";
import { Badge, Card, Copy, Empty, LinkButton, Loading, Note, Page } from "../../ui/index.ts";
import { Toasts } from "../../ui/Toasts.tsx";
import { Console, type ConsoleKind } from "../console/Console.tsx";
import { throughTeams } from "../people/access.ts";
import { pcState, portsText, REMOTE_DESKTOP } from "../people/pcs.ts";
import { isShare } from "../shared/apps.ts";
import { Trust } from "../shared/Trust.tsx";
import { TunnelHints } from "../shared/TunnelHints.tsx";
import { Power } from "../vm/Power.tsx";
import { isOutOfReach } from "../vm/words.ts";
import { MyApp } from "./MyApp.tsx";
import "./person.css";

const POLL_MS = 2000;
const TITLE = "Your folders and apps";

type MyVm = Me["vms"][number];

type Me = Answer<"me">;

/** Adds placeholders for the fields that the shared components require but do not show here. */
const asVm = (vm: MyVm): Vm => ({ ...vm, node: "", request_id: "", memory_bytes: 0 });

function Address({ vm }: { vm: MyVm }) {
  if (!vm.reachable) return <>Currently unreachable. Contact the owner.</>;
  if (vm.app_url) return <>{vm.app_url}</>;
  return (
    <>
      <a href={`http://${vm.name}.ppn`} target="_blank" rel="noreferrer">
        {vm.name}.ppn
      </a>
      {vm.ipv4 && ` · ${vm.ipv4}`}
    </>
  );
}

function One({ vm }: { vm: MyVm }) {
  const here = !isOutOfReach(asVm(vm));
  const [kind, setKind] = useState<ConsoleKind>();
  return (
    <Page
      title={vm.name}
      back={[TITLE, href()]}
      badge={<Badge {...vmState(asVm(vm))} />}
      lead={<Address vm={vm} />}
      actions={here && <Power vm={asVm(vm)} />}
    >
      {here && <Console vm={asVm(vm)} kind={kind} onChoose={setKind} onClose={() => setKind(undefined)} />}
    </Page>
  );
}

function MyPc({ pc }: { pc: Me["pcs"][number] }) {
  return (
    <Card title={pc.name} actions={<Badge {...pcState(pc)} />}>
      <p>
        {pc.ports.includes(REMOTE_DESKTOP) ? "In Remote Desktop, connect to" : "Connect to"}{" "}
        <Copy text={`${pc.name}.ppn`} what="the name" />
      </p>
      <p class="hint">
        Address: {pc.ipv4}. Ports: {portsText(pc.ports)}.
      </p>
      {pc.teams.length > 0 && <p class="hint">You have access {throughTeams(pc.teams.map((team) => team.name))}.</p>}
      {!pc.online && <Note>This PC may be switched off or asleep. If it is running, contact the owner.</Note>}
    </Card>
  );
}

function All({ id, name, locked, https, vms, pcs }: Me) {
  return (
    <Page title={TITLE} lead={name}>
      {vms.length + pcs.length === 0 && (
        <Card>
          <Empty icon="folder" title="Nothing here yet">
            Ask the owner to give you access to folders or apps.
          </Empty>
        </Card>
      )}
      {[...vms.filter(isShare), ...vms.filter((vm) => !isShare(vm))].map((vm) => (
        <Card key={vm.id} title={vm.name} actions={<Badge {...vmState(asVm(vm))} />}>
          {!(vm.app && vm.reachable) && (
            <p>
              <Address vm={vm} />
            </p>
          )}
          {vm.teams && vm.teams.length > 0 && <p class="hint">You have access {throughTeams(vm.teams.map((team) => team.name))}.</p>}
          {vm.app && <MyApp vm={vm} person={id} />}
          {vm.operate && (
            <div class="row">
              <LinkButton label={`Console and power for ${vm.name}`} href={href("vms", vm.id)}>
                Console and power
              </LinkButton>
            </div>
          )}
        </Card>
      ))}
      {pcs.map((pc) => (
        <MyPc key={pc.id} pc={pc} />
      ))}
      {locked && <Note>Console and power controls become available once the owner unlocks this device.</Note>}
      <TunnelHints />
      {https && !isSecureContext && (
        <details class="card">
          <summary>Set up HTTPS on this device</summary>
          <div class="stack">
            <p class="muted">
              With HTTPS, your browser no longer marks this page as “not secure”. Ask the owner for the fingerprint of the pool’s
              certificate.
            </p>
            <Trust file="/root.crt" />
          </div>
        </details>
      )}
    </Page>
  );
}

export function Mine() {
  const { data, error } = useGet<Me>("/v1/me", [useTick(POLL_MS)]);
  const [, id] = useRoute();
  const vm = data?.vms.find((one) => one.id === id && one.operate);
  useEffect(() => {
    document.title = vm?.name ?? TITLE;
  }, [vm?.name]);
  return (
    <main class="mine">
      <div role="status" class="banner">
        {error && (
          <Note tone="warn">
            <strong>No contact.</strong> Trying to reconnect. Check that WireGuard is turned on.
          </Note>
        )}
      </div>
      {!data && !error && <Loading />}
      <div class={error && "stale"}>{vm ? <One key={vm.id} vm={vm} /> : data && <All {...data} />}</div>
      <Toasts />
    </main>
  );
}
