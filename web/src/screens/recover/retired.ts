// Finds the machines that have left the pool, but whose VMs can still be recovered. Pure.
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
