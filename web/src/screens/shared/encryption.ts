// What the page says about keys. Pure.
import type { Encryption, Vm } from "../../api/types";
import { list } from "../../lib/format";
import type { Shown } from "../../lib/states";

type Member = Encryption["nodes"][number];

/** How a machine's encrypted VMs start after a reboot, and what changes that. `runs`: whether it runs any VMs. */
export function opening({ opens, helped_by: helpers, behind, other_key: differs }: Member, runs = true): Shown & { text: string } {
  if (differs)
    return {
      tone: "bad",
      word: "Other paper",
      text: "Its key is from another paper. Keep both. On the machine that is wrong, type the right one: with p, u on PPN OS, or ppn unlock --paper",
    };
  if (behind && (opens === "itself" || opens === "paper"))
    return {
      tone: "warn",
      word: "Not confirmed",
      text: "It has not confirmed the key of the new paper. It takes that when it runs on its usual network.",
    };
  if (!runs && opens !== "away" && opens !== "old")
    return { tone: "quiet", word: "Runs none", text: "It runs no VMs. It may help and hold copies." };
  switch (opens) {
    case "itself":
      return {
        tone: "good",
        word: "Opens by itself",
        text: `With the help of ${helpers.length > 1 ? "any one of " : ""}${list(helpers)}.`,
      };
    case "paper":
      return {
        tone: "warn",
        word: "Needs the paper",
        text: "No other machine can help it. After each reboot, press p, u on the screen of PPN OS, or run on Debian: ppn unlock --paper",
      };
    case "away":
      return { tone: "bad", word: "Away", text: "It is on another network than before, and gets no keys." };
    case "swap":
      return { tone: "warn", word: "Runs none", text: "Its swap is not encrypted. Run there: sudo ppn setup" };
    case "rented":
      return { tone: "quiet", word: "Runs none", text: "It is rented. It may help and hold copies, and never gets a key." };
    default:
      return { tone: "warn", word: "Runs none", text: "It needs an upgrade." };
  }
}

/** What the copy of this VM needs before it runs, if its machine dies. Undefined: nothing more than that of a plain VM. */
export function copyNeeds(vm: Vm, state: Encryption | undefined): string | undefined {
  const holder = state?.nodes.find(({ name }) => name === vm.copy_node);
  if (!vm.encrypted || holder === undefined) return undefined;
  if (holder.opens !== "itself" && holder.opens !== "paper")
    return `${holder.name} cannot run its copy; a takeover moves that to a machine of yours`;
  return holder.helped_by.some((name) => name !== vm.node) ? undefined : `You start it from its copy, and type the paper on ${holder.name}`;
}
