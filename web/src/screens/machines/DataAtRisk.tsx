// Warns before a machine is retired if it has the only copy of data that is not one of its VMs.
import { path } from "../../api/client.ts";
import type { Answer } from "../../api/schema.ts";
import { capital } from "../../lib/format.ts";
import { useGet } from "../../store/hooks.ts";
import { Note, Prose } from "../../ui/index.ts";

const KINDS = ["orphans", "vm-missing", "disk-rewound"];

export function DataAtRisk({ node }: { node: string }) {
  const effects = useGet<Answer<"what_if_node">>(path`/v1/what-if/${node}`).data?.effects ?? [];
  return (
    <>
      {effects
        .filter(({ kind }) => KINDS.includes(kind))
        .map((effect) => (
          <Note key={effect.kind} tone="warn">
            Without {node}, {effect.text}. <Prose text={capital(effect.fix)} advice={effect} />
          </Note>
        ))}
    </>
  );
}
