import { useState } from "preact/hooks";
import { path, request } from "../../api/client.ts";
import type { Advice, Answer, Effect, Machine, Updates } from "../../api/schema.ts";
import { bytes, capital, count, dateTime, sentenceStart } from "../../lib/format.ts";
import { href } from "../../lib/route.ts";
import { save } from "../../lib/save.ts";
import { isDown, isRented, machineState, runsVms } from "../../lib/states.ts";
import { useFigures } from "../../store/figures.ts";
import { useGet, useTick } from "../../store/hooks.ts";
import { usePool } from "../../store/live.ts";
import { useMay } from "../../store/session.ts";
import { Badge, Button, Card, DayGraphs, Empty, ErrorNote, Facts, Icon, Loading, Note, Page, Prose, toast } from "../../ui/index.ts";
import { ProblemsOf } from "../problems/ProblemList.tsx";
import { isReplaced } from "../recover/retired.ts";
import { Notes } from "../shared/Notes.tsx";
import { isSealed, sealState } from "../shared/sealing.ts";
import { VmTable } from "../vms/VmList.tsx";
import { AddressDialog } from "./AddressDialog.tsx";
import { ChecksDialog } from "./ChecksDialog.tsx";
import { OnlyThere } from "./DataAtRisk.tsx";
import { DiskSpace } from "./DiskSpace.tsx";
import { DrainDialog } from "./DrainDialog.tsx";
import { JournalDialog } from "./JournalDialog.tsx";
import { Labels } from "./Labels.tsx";
import { machineLine, Vitals } from "./Vitals.tsx";
import { usePaths } from "./PathMap.tsx";
import { KIND_WORDS, kindOf, KINDS, roundTrip } from "./paths.ts";
import { RebootDialog } from "./RebootDialog.tsx";
import { RevokeDialog } from "./RevokeDialog.tsx";
import { RightsDialog } from "./RightsDialog.tsx";
import { FailoverDialog } from "./FailoverDialog.tsx";
import { Router } from "./RouterDialog.tsx";
import { Vlans } from "./VlansDialog.tsx";

const ROWS_AT_FIRST = 8;

/** Returns the first rows of a long list, and a button that shows the rest. */
function useFirst<T>(all: T[]) {
  const [showAll, setShowAll] = useState(false);
  const rest = !showAll && all.length > ROWS_AT_FIRST && (
    <div>
      <Button small onClick={() => setShowAll(true)}>
        Show all {all.length}
      </Button>
    </div>
  );
  return { shown: showAll ? all : all.slice(0, ROWS_AT_FIRST), rest };
}

function Fate({ effect, warns }: { effect: Advice & Pick<Effect, "text" | "plain_text" | "fix">; warns: boolean }) {
  return (
    <li class={warns ? "warn" : "quiet"}>
      <Icon name={warns ? "warning" : "check"} />
      <div>
        {effect.plain_text ?? effect.text}.
        {effect.fix && (
          <span class="hint">
            <Prose text={sentenceStart(effect.fix)} advice={effect} />
          </span>
        )}
      </div>
    </li>
  );
}

function IfItDies({ machine }: { machine: Machine }) {
  const { seen } = usePool();
  const { data, error, reload } = useGet<Answer<"what_if_node">>(path`/v1/what-if/${machine.id}`, [
    seen["what-if"],
    machine.vm_count,
    useTick(30_000),
  ]);
  const { shown, rest } = useFirst([...(data?.vms ?? []), ...(data?.effects ?? [])].sort((a, b) => Number(b.blocks) - Number(a.blocks)));
  const safe = data?.only_there?.some(({ kind }) => !["changes", "replica"].includes(kind)) ? "VMs are safe" : "Safe to lose";
  const badge = data && !data.unknown && !isDown(machine) && (
    <Badge tone={data.safe ? "good" : "warn"} word={data.safe ? safe : "Not safe to lose"} />
  );
  return (
    <Card title={isDown(machine) ? "If this machine stays down" : "If this machine fails"} actions={badge}>
      <ErrorNote error={error} />
      {!data && !error && <Loading />}
      {data?.unknown && (
        <Note>
          This may be incomplete: <Prose text={data.unknown} />.
        </Note>
      )}
      {data && shown.length === 0 && !data.only_there?.length && <p class="muted">Nothing depends on this machine.</p>}
      {shown.length > 0 && (
        <ul class="rows fates">
          {shown.map((effect) => (
            <Fate key={"id" in effect ? effect.id : effect.text} effect={effect} warns={effect.blocks} />
          ))}
        </ul>
      )}
      {rest}
      {data && <OnlyThere whatIf={data} onChange={reload} />}
      {data?.power_cut && (
        <ul class="rows fates">
          <Fate effect={data.power_cut} warns />
        </ul>
      )}
    </Card>
  );
}

function Paths({ machine }: { machine: Machine }) {
  const { data, error } = usePaths();
  const row = data?.nodes.find(({ node }) => node === machine.name);
  const { shown, rest } = useFirst([...(row?.paths ?? [])].sort((a, b) => KINDS.indexOf(kindOf(b.path)) - KINDS.indexOf(kindOf(a.path))));
  const why = useGet<Answer<"node_path">>(machine.self ? null : path`/v1/nodes/${machine.id}/path`, [machine.path, machine.state]).data;
  const self = usePool().status?.name;
  return (
    <Card title="Paths to other machines">
      <ErrorNote error={error} />
      {data && shown.length === 0 && (
        <p class="muted">{row?.silent ? `${machine.name} has not reported its paths.` : "There are no other machines."}</p>
      )}
      {shown.length > 0 && (
        <table>
          <thead>
            <tr>
              <th>To</th>
              <th>Path</th>
              <th>Round trip</th>
            </tr>
          </thead>
          <tbody>
            {shown.map(({ to, path: word, relay, round_trip_us: time }) => (
              <tr key={to}>
                <th scope="row">
                  <a href={href("machines", to)}>{to}</a>
                </th>
                <td>{relay ? `Through ${relay}` : KIND_WORDS[kindOf(word)]}</td>
                <td class="muted">{time !== undefined && roundTrip(time)}</td>
              </tr>
            ))}
          </tbody>
        </table>
      )}
      {rest}
      {why?.reason && (
        <p class="hint">
          From {self}: <Prose text={[why.reason, why.advice].filter(Boolean).join("; ")} advice={why.advice_advice} />
        </p>
      )}
    </Card>
  );
}

function About({ machine, updates }: { machine: Machine; updates: Updates | undefined }) {
  const kvm =
    machine.kvm === "boots"
      ? "KVM works"
      : machine.kvm === "none"
        ? "No KVM: VMs are emulated and run slowly"
        : "KVM has not passed its test";
  const runs = runsVms(machine);
  const showsVlans = machine.vlans && (machine.vlans.length > 0 || (runs && machine.link === "cable" && !isRented(machine)));
  return (
    <Card title="About">
      <Facts
        rows={[
          [
            "Virtualisation",
            runs ? kvm : `None: VMs need an x86-64 processor, but this machine has ${machine.arch ?? "a different architecture"}`,
          ],
          ["Capabilities", !runs && "Voting, relaying, storing replicas and running backups"],
          ["Available for VMs", runs && `${bytes(machine.memory_free_bytes)} of memory`],
          [
            "Power",
            machine.power !== "unknown" &&
              `${capital(machine.power ?? "")}${machine.battery_minutes && !isDown(machine) ? `, about ${count(machine.battery_minutes, "minute")} left` : ""}${machine.lid_closed ? ", lid closed" : ""}`,
          ],
          ["Router", machine.router && <Router machine={machine} state={machine.router} />],
          ["VLANs", showsVlans && <Vlans machine={machine} />],
          ["Permissions", machine.rights?.replaceAll(",", ", ")],
          [
            "Sealed",
            runs &&
              machine.sealing &&
              (isSealed(machine) ? (
                "Yes"
              ) : (
                <>
                  No. <Prose text={sealState(machine.sealing).text} advice={machine.sealing} />
                </>
              )),
          ],
          ["Member until", machine.lease_until_unix_ms !== undefined && dateTime(machine.lease_until_unix_ms)],
          ["Provider", machine.cloud],
          ["Version", machine.version],
          ["Debian", updates && `${count(updates.pending, "update")} pending, as of ${dateTime(updates.lists_unix_ms)}`],
          ["Address", machine.address],
          ["Fingerprint", machine.fingerprint],
        ]}
      />
    </Card>
  );
}

const DIALOGS = {
  address: AddressDialog,
  takeover: FailoverDialog,
  drain: DrainDialog,
  revoke: RevokeDialog,
  checks: ChecksDialog,
  journal: JournalDialog,
  reboot: RebootDialog,
  rights: RightsDialog,
};

function Actions({ machine, hasVms }: { machine: Machine; hasVms: boolean }) {
  const may = useMay();
  const [open, setOpen] = useState<keyof typeof DIALOGS>();
  const Open = open && DIALOGS[open];
  const { id, name, cordoned } = machine;
  const up = !isDown(machine);
  // Waking the machine loses no data, so it is offered before a failover.
  const wakes = !isReplaced(usePool(), name) && !up && !isRented(machine);
  const cordon = async () => {
    await request("POST", path`/v1/nodes/${id}/${cordoned ? "uncordon" : "cordon"}`);
    toast(cordoned ? `${name} is accepting new VMs again.` : `${name} no longer accepts new VMs. Its existing VMs keep running.`);
  };
  const saveReport = async () => {
    const report = await request("GET", path`/v1/nodes/${id}/hardware`);
    save(new Blob([JSON.stringify(report, null, 2)], { type: "application/json" }), "ppn-hardware.json");
    toast("The report contains no serial numbers, addresses or keys, so it is safe to share.");
  };
  const wake = async () => {
    const { armed } = await request<Answer<"wake">>("POST", path`/v1/nodes/${id}/wake`);
    toast(
      armed === false
        ? `The wake-up packet was sent, but wake-on-LAN is not enabled on ${name}.`
        : `If ${name} has power, it should be up in a few minutes.`,
    );
  };
  return (
    <>
      {may.operate && wakes && (
        <Button kind="primary" icon="power" onClick={wake}>
          Wake
        </Button>
      )}
      {may.operate && !up && hasVms && (
        <Button kind={wakes ? undefined : "primary"} onClick={() => setOpen("takeover")}>
          Fail over its VMs
        </Button>
      )}
      {up && <Button onClick={() => setOpen("checks")}>Run the checks</Button>}
      {up && <Button onClick={saveReport}>Hardware report</Button>}
      {may.own && up && <Button onClick={() => setOpen("journal")}>View log</Button>}
      {may.operate && up && (runsVms(machine) || cordoned) && <Button onClick={cordon}>{cordoned ? "Uncordon" : "Cordon"}</Button>}
      {may.operate && up && hasVms && (
        <Button icon="move" onClick={() => setOpen("drain")}>
          Move all VMs
        </Button>
      )}
      {may.own && up && (
        <Button icon="restart" onClick={() => setOpen("reboot")}>
          Reboot
        </Button>
      )}
      {may.operate && (
        <Button kind="quiet" onClick={() => setOpen("address")}>
          Public address
        </Button>
      )}
      {may.own && (
        <Button kind="quiet" onClick={() => setOpen("rights")}>
          Permissions
        </Button>
      )}
      {may.own && !machine.self && (
        <Button kind="quiet" onClick={() => setOpen("revoke")}>
          Revoke
        </Button>
      )}
      {Open && <Open node={name} onClose={() => setOpen(undefined)} />}
    </>
  );
}

function Reachability({ machine, name }: { machine: Machine; name: string }) {
  const pool = usePool();

  return (
    <>
      {machine.unsteady && (
        <Note tone="warn">
          {name} is responding, but has gone down repeatedly or is losing packets. It will be shown as up once it has been stable for a few
          minutes.
        </Note>
      )}
      {machine.state !== "alive" && !machine.unsteady && (
        <Note tone="warn">
          {pool.status?.name} cannot reach {name}
          {machine.state_detail && ` (${machine.state_detail})`}. Greyed-out values are the last ones reported.
        </Note>
      )}
    </>
  );
}

export function MachineScreen({ name }: { name: string }) {
  const pool = usePool();
  const figures = useFigures();
  const machine = pool.machines.find((other) => other.name === name);
  const back: [string, string] = ["Machines", href("machines")];
  if (machine === undefined) {
    return (
      <Page title={name} back={back}>
        <Card>
          <Empty icon="machine" title="Machine not found">
            It may have been revoked.
          </Empty>
        </Card>
      </Page>
    );
  }
  const vms = pool.vms.filter((vm) => vm.node_id === machine.id);
  const latest = figures.get(machine.id);
  return (
    <Page
      title={name}
      back={back}
      badge={<Badge {...machineState(machine)} />}
      lead={machineLine(machine)}
      actions={<Actions machine={machine} hasVms={vms.length > 0} />}
    >
      <div class="stack">
        <Reachability machine={machine} name={name} />
        {machine.cordoned && <Note>This machine is cordoned, so it does not accept new VMs.</Note>}
        <ProblemsOf id={machine.id} except={["what-if"]} />
        <div class="columns">
          <Card title={isDown(machine) ? "Last known status" : "Current status"}>
            <Vitals machine={machine} latest={latest} />
          </Card>
          <IfItDies machine={machine} />
        </div>
        <Notes name={name} url={path`/v1/nodes/${machine.id}/notes`} />
        {vms.length > 0 && (
          <Card title="VMs">
            <VmTable vms={vms} />
          </Card>
        )}
        {!isDown(machine) && <DayGraphs url={path`/v1/nodes/${machine.id}/figures`} />}
        <div class="columns">
          <div class="stack">
            <DiskSpace machine={machine} />
            <Paths machine={machine} />
            <Labels machine={machine} />
          </div>
          <About machine={machine} updates={latest?.updates} />
        </div>
      </div>
    </Page>
  );
}
