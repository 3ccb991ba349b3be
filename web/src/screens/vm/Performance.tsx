// Shows how long a VM waits for a CPU and for its disk, and what to do about it.
import type { Vm } from "../../api/schema.ts";
import { useFigures } from "../../store/figures.ts";
import { Card, Facts, Note } from "../../ui/index.ts";
import { advice, waitFacts } from "./bottlenecks.ts";

export function Performance({ vm }: { vm: Vm }) {
  const latest = useFigures().get(vm.id);
  const waits = vm.state === "running" ? latest : undefined;
  return (
    <Card title="Performance" actions={<a href="/help/manual/monitoring.html#find-out-why-a-vm-is-slow">Why is a VM slow?</a>}>
      <Facts rows={waitFacts(waits)} />
      {advice(waits, vm.node).map((text) => (
        <Note key={text} tone="warn">
          {text}
        </Note>
      ))}
    </Card>
  );
}
