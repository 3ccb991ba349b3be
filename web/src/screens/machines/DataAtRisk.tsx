// Shows the daemon's list of what exists only on one machine.
import { path, stream } from "../../api/client.ts";
import type { Answer } from "../../api/schema.ts";
import { list, sentenceStart } from "../../lib/format.ts";
import { type Loaded, useGet } from "../../store/hooks.ts";
import { usePool } from "../../store/live.ts";
import { useMay } from "../../store/session.ts";
import { Button, ErrorNote, Loading, Note, Prose, toast } from "../../ui/index.ts";

type WhatIf = Answer<"what_if_node">;
type Item = NonNullable<WhatIf["only_there"]>[number];

export const useWhatIf = (node: string | undefined) => useGet<WhatIf>(node ? path`/v1/what-if/${node}` : null);

/** A dialog waits for the list, but an error must not keep anybody from revoking a stolen machine. */
export const isPending = ({ data, error }: Loaded<WhatIf>) => !data && !error;

function Remedy({ item, node, onDone }: { item: Item; node: string; onDone: () => void }) {
  const here = usePool().status?.name;
  const { operate } = useMay();
  const fetchImage = async () => {
    await stream("POST", path`/v1/images/${item.name}/fetch`, undefined, () => undefined);
    toast(`${item.name} has been copied to ${here ?? ""}.`);
    onDone();
  };

  if (item.next?.action === "fetch-image" && operate && here !== node) {
    return (
      <div>
        <Button small onClick={fetchImage}>
          Copy {item.name} to {here}
        </Button>
      </div>
    );
  }
  return (
    <span class="hint">
      <Prose text={sentenceStart(item.fix)} advice={item} />
    </span>
  );
}

/** `moving` has the IDs of the VMs that are about to be moved off the machine. */
export function OnlyThere({ whatIf, moving, onChange }: { whatIf: WhatIf; moving?: string[]; onChange: () => void }) {
  const { node, only_there: all = [], only_there_note: note } = whatIf;
  const items = all.filter(({ vm_id: id }) => id === undefined || !moving?.includes(id));
  const replicas = items.filter(({ kind }) => kind === "replica").map(({ name }) => name);
  if (items.length === 0) return note ? <p class="hint">{note}</p> : null;

  return (
    <Note tone="warn">
      <strong>
        Only on {node}
        {moving && ", and not moved"}:
      </strong>
      <ul class="rows" aria-label={`Only on ${node}`}>
        {items
          .filter(({ kind }) => kind !== "replica")
          .map((item, index) => (
            <li key={index}>
              <div>
                {item.text}
                {item.fix && <Remedy item={item} node={node} onDone={onChange} />}
              </div>
            </li>
          ))}
        {replicas.length > 0 && (
          <li>
            <div>
              the replicas and recovery points of {list(replicas, Infinity)}
              <span class="hint">Without {node}, a VM is unprotected until PPN has created a new replica on another machine.</span>
            </div>
          </li>
        )}
      </ul>
      {note && <span class="hint">{note}</span>}
    </Note>
  );
}

export function DataAtRisk({ whatIf, moving }: { whatIf: Loaded<WhatIf>; moving?: string[] }) {
  if (whatIf.data) return <OnlyThere whatIf={whatIf.data} moving={moving} onChange={whatIf.reload} />;
  return whatIf.error ? <ErrorNote error={whatIf.error} /> : <Loading text="Checking what exists only on this machine" />;
}
