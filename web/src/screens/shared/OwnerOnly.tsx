import { useSession } from "../../store/session.ts";

/** On a device with Operate access, explains where to perform an action that only the owner may perform. */
export function OwnerOnly({ what }: { what: string }) {
  if (useSession().right !== "operate") return null;
  return (
    <p class="hint">
      To {what}, use the owner’s device, or run <code>ppn web</code> on a machine in the pool.
    </p>
  );
}
