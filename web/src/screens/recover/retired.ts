// What the problems say about machines that have been revoked or replaced. Pure.
import type { Problem } from "../../api/schema.ts";
import { problemsOf } from "../../lib/older.ts";
import type { Pool } from "../../store/pool.ts";

/** These problems advise a failover for VMs that are no longer listed, because their machine was revoked or replaced. */
export function unlistedVms({ status, machines }: Pick<Pool, "status" | "machines">): Problem[] {
  return problemsOf(status).filter(
    ({ code, subject, values }) =>
      code === "vm-missing" ||
      (code === "takeover" && !machines.some(({ id }) => id === subject.id)) ||
      (code === "what-if" && values.cause_code === "orphans"),
  );
}

/** Whether this member has been replaced, so that nobody should switch it on. */
export const isReplaced = ({ status }: Pick<Pool, "status">, node: string): boolean =>
  problemsOf(status).some(({ code, subject }) => code === "node-replaced" && subject.name === node);
