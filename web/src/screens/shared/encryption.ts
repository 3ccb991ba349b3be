// Describes how encrypted VMs are unlocked. Pure.
import type { Encryption, Vm } from "../../api/schema.ts";
import { list } from "../../lib/format.ts";
import type { Shown } from "../../lib/states.ts";

type Member = Pick<Encryption["nodes"][number], "opens" | "helped_by" | "behind" | "other_key">;

/** Describes how a machine's encrypted VMs are unlocked after a reboot, and how to improve that. `runs` is whether it can run VMs. */
export function opening({ opens, helped_by: helpers, behind, other_key: differs }: Member, runs = true): Shown & { text: string } {
  if (differs)
    return {
      tone: "bad",
      word: "Key mismatch",
      text: "This machine’s key comes from a different recovery phrase. Keep both phrases, and enter the correct one on the machine that has the wrong key: press p, then u, on PPN OS, or run ppn unlock --recovery-phrase",
    };
  if (behind && (opens === "itself" || opens === "paper"))
    return {
      tone: "warn",
      word: "Not confirmed",
      text: "This machine has not confirmed the key for the new recovery phrase. It will receive the key once it is running on its usual network.",
    };
  if (!runs && opens !== "away")
    return { tone: "quiet", word: "Not supported", text: "This machine does not run VMs, but it can act as a helper and store replicas." };
  switch (opens) {
    case "itself":
      return {
        tone: "good",
        word: "Unlocks automatically",
        text: `With the help of ${helpers.length > 1 ? "any one of " : ""}${list(helpers)}.`,
      };
    case "paper":
      return {
        tone: "warn",
        word: "Needs recovery phrase",
        text: "No helper is available for this machine. After each reboot, enter the recovery phrase. On PPN OS, press p, then u. On Debian, run: ppn unlock --recovery-phrase",
      };
    case "away":
      return { tone: "bad", word: "Away", text: "This machine has moved to a different network, so it does not receive keys." };
    case "swap":
      return {
        tone: "warn",
        word: "Not supported",
        text: "This machine’s swap is not encrypted. To fix this, log in to it and run: sudo ppn setup",
      };
    case "rented":
      return {
        tone: "quiet",
        word: "Not supported",
        text: "Rented machines never receive keys, but they can act as helpers and store replicas.",
      };
  }
}

/** Describes what an encrypted VM's replica needs in order to run after a failover. Returns undefined if there is no extra step. */
export function replicaRequirement(vm: Vm, state: Encryption | undefined): string | undefined {
  const target = state?.nodes.find(({ name }) => name === vm.copy_node);
  if (!vm.encrypted || target === undefined) return undefined;
  if (target.opens !== "itself" && target.opens !== "paper")
    return `${target.name} cannot run the replica, so a failover moves it to one of your own machines`;
  return target.helped_by.some((name) => name !== vm.node)
    ? undefined
    : `Start the VM from its replica, then enter the recovery phrase on ${target.name}`;
}
