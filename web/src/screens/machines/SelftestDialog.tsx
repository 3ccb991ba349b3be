import { request } from "../../api/client.ts";
import type { Answer, Selftest, SelftestMachine, SelftestStep } from "../../api/schema.ts";
import { count, dateTime, sentenceStart } from "../../lib/format.ts";
import { newId } from "../../lib/id.ts";
import { useAction, useGet } from "../../store/hooks.ts";
import { usePool } from "../../store/live.ts";
import { useMay } from "../../store/session.ts";
import { Button, Dialog, ErrorNote, Icon, Note, Prose, TaskProgress } from "../../ui/index.ts";

const STYLES = { failed: ["bad", "warning"], skipped: ["quiet", "info"], passed: ["good", "check"] } as const;

const TITLES: Record<string, string> = {
  prepare: "Preparation on",
  boot: "Boot on",
  network: "Network from",
  snapshot: "Snapshot on",
  replica: "Replica on",
  "replica-boot": "Boot of the replica on",
  move: "Live move to",
  backup: "Backup to",
  restore: "Restore on",
  interrupted: "Interrupted on",
  cleanup: "Cleanup from",
};

function Step({ step }: { step: SelftestStep }) {
  const [tone, icon] = STYLES[step.result];
  return (
    <li class={tone}>
      <Icon name={icon} />
      <div>
        <strong>
          {TITLES[step.step] ?? `${step.step} on`} {step.node}: {step.result}
        </strong>
        <span class="hint">
          <Prose text={step.text.startsWith(step.node) ? step.text : sentenceStart(step.text)} advice={step} />
        </span>
      </div>
    </li>
  );
}

const yesOrNo = (works: boolean): string => (works ? "Yes" : "No");

function Measurements({ machines }: { machines: SelftestMachine[] }) {
  return (
    <table>
      <thead>
        <tr>
          <th>Machine</th>
          <th>KVM</th>
          <th>Kernel WireGuard</th>
          <th>Large packets</th>
          <th>Disk flush</th>
        </tr>
      </thead>
      <tbody>
        {machines.map((machine) => (
          <tr key={machine.node}>
            <td>{machine.node}</td>
            <td>{yesOrNo(machine.kvm)}</td>
            <td>{yesOrNo(machine.kernel_wireguard)}</td>
            <td>{machine.large_packets_tested ? yesOrNo(machine.large_packets) : "Not tested"}</td>
            <td>{machine.flush_ms > 0 ? `${machine.flush_ms.toFixed(1)} ms` : "Not tested"}</td>
          </tr>
        ))}
      </tbody>
    </table>
  );
}

function Result({ result }: { result: Selftest }) {
  const of = (outcome: SelftestStep["result"]) => result.steps.filter((step) => step.result === outcome);
  const skipped = of("skipped").length;
  return (
    <>
      <Note tone={result.passed ? "good" : "bad"}>
        The self-test {result.passed ? "passed" : "did not pass"} on {dateTime(result.finished * 1000)}.
        {skipped > 0 && ` It skipped ${count(skipped, "step")}.`}
      </Note>
      <Measurements machines={result.machines} />
      <ul class="rows fates">
        {[...of("failed"), ...of("skipped"), ...of("passed")].map((step) => (
          <Step key={`${step.step} ${step.node}`} step={step} />
        ))}
      </ul>
    </>
  );
}

/** Runs `ppn selftest`. Each machine stores its own last result, so this shows the result on the machine that serves the web UI. */
export function SelftestDialog({ onClose }: { onClose: () => void }) {
  const { tasks, status } = usePool();
  const { operate } = useMay();
  const action = useAction();
  const running = tasks.find((task) => task.kind === "selftest" && !task.finished);
  const { data, error } = useGet<Answer<"selftest_result">>("/v1/selftest", [running?.id]);
  const start = () => void action.run(() => request("POST", "/v1/selftest", { id: newId() }));
  return (
    <Dialog title="Self-test" wide onClose={onClose}>
      <p>
        The self-test takes a few minutes. It boots a small VM on each machine, tries out the network, replication, live moves and backups,
        and then deletes everything that it created. Your own VMs are not affected.
      </p>
      <ErrorNote error={action.error ?? error} />
      <TaskProgress task={running} />
      {running && running.node !== status?.name && <p class="hint">The result will be stored on {running.node}.</p>}
      {!running && operate && (
        <div class="row">
          <Button kind="primary" busy={action.busy} onClick={start}>
            Run the self-test
          </Button>
        </div>
      )}
      {!running && data?.selftest && <Result result={data.selftest} />}
    </Dialog>
  );
}
