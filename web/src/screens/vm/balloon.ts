// Describes a VM's minimum memory, and whether its guest can shrink to it. Pure.
import type { Vm } from "../../api/schema.ts";
import { bytes } from "../../lib/format.ts";

const STATES: Record<NonNullable<Vm["balloon_state"]>, string> = {
  off: "",
  untested: "The guest has not shown yet that it can shrink.",
  "needs-restart": "Restart the VM so that it can shrink.",
  "no-driver": "The guest cannot shrink, because no balloon driver is running in it.",
  refused: "The guest did not shrink when it was asked to. Raise the minimum.",
  "in-use": "The guest uses more than this. Raise the minimum.",
  ready: "The guest has shown that it can shrink.",
};

export function minimumText(vm: Pick<Vm, "min_memory_bytes" | "balloon_state" | "memory_share_bytes">): string {
  return [
    vm.min_memory_bytes && `${bytes(vm.min_memory_bytes)}.`,
    STATES[vm.balloon_state ?? "off"],
    vm.memory_share_bytes && `It is limited to ${bytes(vm.memory_share_bytes)} until its machine has more free memory.`,
  ]
    .filter(Boolean)
    .join(" ");
}
