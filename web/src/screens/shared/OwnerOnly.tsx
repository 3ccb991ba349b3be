import { useSession } from "../../store/session";

/** Tells a device that may operate where the rest is done. */
export function OwnerOnly({ what }: { what: string }) {
  if (useSession().right !== "operate") return null;
  return (
    <p class="hint">
      To {what}, use the owner’s device, or run <code>ppn web</code> on a machine in the pool.
    </p>
  );
}
