// What the problems say about machines that have been revoked or replaced. Pure.
import type { Problem } from "../../api/schema.ts";
import { problemsOf } from "../../lib/problems.ts";
import type { Pool } from "../../store/pool.ts";

/** These problems advise a failover for VMs that are in no list, because their machine was revoked, replaced or never seen. */
export function unlistedVms({ status, machines, vms }: Pick<Pool, "status" | "machines" | "vms">): Problem[] {
  const isListed = (machine: Problem["subject"]) =>
    machines.some(({ id }) => id === machine.id) && vms.some(({ node }) => node === machine.name);

  return problemsOf(status).filter(
    ({ code, subject, values }) =>
      code === "vm-missing" || (code === "takeover" && !isListed(subject)) || (code === "what-if" && values.cause_code === "orphans"),
  );
}

/** Whether this member has been replaced, so that nobody should switch it on. */
export const isReplaced = ({ status }: Pick<Pool, "status">, node: string): boolean =>
  problemsOf(status).some(({ code, subject }) => code === "node-replaced" && subject.name === node);
