import type { Port } from "../../api/schema.ts";
import { Copy, Facts, Prose } from "../../ui/index.ts";
import { internalRecords } from "./words.ts";

/** The DNS records that an internal domain needs, and whether the pool has found them. */
export function InternalDomain({ port }: { port: Port }) {
  const problem = port.setup?.renewal_problem;
  return (
    <>
      <span class="hint">Internal: only the office and permitted devices can open it. It needs these DNS records:</span>
      <Facts
        rows={internalRecords(port).map(({ label, value, state }) => [
          label,
          <>
            {value && <Copy text={value} what={`the ${label}`} />}
            <span class="hint">{state}</span>
          </>,
        ])}
      />
      {problem && (
        <span class="hint warn toned">
          <Prose text={`It cannot get a new certificate, because ${problem}`} />
        </span>
      )}
    </>
  );
}
