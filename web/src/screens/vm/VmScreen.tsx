import { useEffect, useRef } from "preact/hooks";
import { path } from "../../api/client";
import type { Vm } from "../../api/types";
import { href } from "../../lib/route";
import { hasCopy, vmState } from "../../lib/states";
import { usePool } from "../../store/live";
import { findVm, vmKey } from "../../store/pool";
import { useMay } from "../../store/session";
import { Badge, DayGraphs, Empty, LinkButton, Note, Page } from "../../ui";
import { Console } from "../console/Console";
import { TakeoverDialog } from "../machines/TakeoverDialog";
import { hasUpdates } from "../shared/apps";
import { Notes } from "../shared/Notes";
import { Opens } from "../shared/Opens";
import { useSealing } from "../shared/useSealing";
import { Address } from "./Address";
import { App, Updates } from "./AppCards";
import { Details } from "./Details";
import { Power } from "./Power";
import { Safety } from "./Safety";
import { Snapshots } from "./Snapshots";
import { State } from "./State";
import { UsbDevices } from "./UsbDevices";
import { isOutOfReach, sizeText } from "./words";

/** Follows the VM when it is renamed. */
function useVm(key: string): Vm | undefined {
  const pool = usePool();
  const id = useRef("");
  const vm = findVm(pool, id.current) ?? findVm(pool, key);
  const renamed = vm && key !== vm.id && key !== vm.name ? vmKey(pool, vm) : undefined;
  id.current = vm?.id ?? id.current;
  useEffect(() => {
    if (renamed !== undefined) location.replace(href("vms", renamed));
  }, [renamed]);
  return vm;
}

export function VmScreen({ route: [key = "", first] }: { route: string[] }) {
  const vm = useVm(key);
  const { operate } = useMay();
  const { closed } = useSealing(vm?.sealed === true);
  const back: [string, string] = ["VMs", href("vms")];
  if (vm === undefined)
    return (
      <Page title={key} back={back}>
        <Empty icon="search" title="The pool has no such VM" actions={<LinkButton icon="trash" href={href("settings", "trash")}>Look in the trash</LinkButton>}>
          It may have been renamed or removed.
        </Empty>
      </Page>
    );
  const here = !isOutOfReach(vm);
  const takeover = vm.state === "lost" && hasCopy(vm) && <Opens kind="primary" dialog={(close) => <TakeoverDialog node={vm.node} onClose={close} />}>Take over</Opens>;
  return (
    <Page title={vm.name} back={back} badge={<><Badge {...vmState(vm)} />{vm.sealed && <Badge tone="good" word="Sealed" />}</>} lead={`On ${vm.node} · ${sizeText(vm)}`} actions={operate && (here ? <Power vm={vm} /> : takeover)}>
      <div class="stack" key={vm.id}>
        <State vm={vm} />
        {vm.app && <div class="columns even"><App vm={vm} /><Updates vm={vm} /></div>}
        {operate && closed && <Note>{vm.name} is sealed, so its consoles, password, files, clones and settings are closed here. {closed}</Note>}
        {operate && !closed && <Console vm={vm} first={first} reachable={here} />}
        <div class="columns even">
          <Address vm={vm} />
          <Safety vm={vm} />
          {here && <Snapshots vm={vm} />}
          {!vm.app && hasUpdates(vm) && <Updates vm={vm} />}
          <UsbDevices vm={vm} open={here && !closed} />
          <Details vm={vm} />
        </div>
        <Notes name={vm.name} url={path`/v1/vms/${vm.id}/notes`} />
        {here && <DayGraphs url={path`/v1/vms/${vm.id}/figures`} />}
      </div>
    </Page>
  );
}
