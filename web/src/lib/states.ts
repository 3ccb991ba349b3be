// One word and one colour for each state, the same on all screens.
import type { Machine, Vm } from "../api/types";
import { capital } from "./format";

export type Tone = "good" | "warn" | "bad" | "busy" | "quiet";
export interface Shown {
  tone: Tone;
  word: string;
}

export function vmState(vm: Vm): Shown {
  const word = capital(vm.state);
  switch (vm.state) {
    case "running":
      if (vm.problem) return { tone: "warn", word: "Has a problem" };
      return vm.task ? { tone: "busy", word: `Busy: ${vm.task}` } : { tone: "good", word };
    case "prepared":
    case "starting":
    case "stopping":
      return { tone: "busy", word };
    case "paused":
    case "waiting":
      return { tone: "warn", word };
    case "failed":
    case "damaged":
      return { tone: "bad", word };
    case "lost":
      return { tone: "bad", word: "Out of reach" };
    default:
      return { tone: "quiet", word };
  }
}

export function machineState(machine: Machine): Shown {
  if (machine.state === "dead") return { tone: "bad", word: "Down" };
  if (machine.state === "left") return { tone: "quiet", word: "Left" };
  if (machine.state === "suspect") return { tone: "warn", word: "Not answering" };
  if (machine.disk_failed) return { tone: "bad", word: "Disk failed" };
  if (machine.power === "battery") return { tone: "warn", word: "On battery" };
  if (machine.cordoned) return { tone: "quiet", word: "Cordoned" };
  return { tone: "good", word: "Up" };
}
