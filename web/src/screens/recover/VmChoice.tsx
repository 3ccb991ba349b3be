import { useState } from "preact/hooks";
import { href } from "../../lib/route.ts";
import { usePool } from "../../store/live.ts";
import { Empty, ErrorNote, LinkButton, Page, Search, Section } from "../../ui/index.ts";
import { useTrash } from "../settings/Trash.tsx";
import { Options } from "./Options.tsx";
import { type Candidate, candidates } from "./sources.ts";
import { useStoredBackups } from "./StoredBackups.tsx";

const SHOWN_MAX = 20;

function Group({ title, what, members }: { title: string; what: string; members: Candidate[] }) {
  if (members.length === 0) return null;
  const options = members
    .slice(0, SHOWN_MAX)
    .map(({ id, name, remains }) => ({ icon: "vm" as const, title: name, text: remains, href: href("recover", what, id) }));
  return (
    <Section title={title}>
      <Options label={title} options={options} />
      {members.length > SHOWN_MAX && <p class="hint">Search to find the other {members.length - SHOWN_MAX}.</p>}
    </Section>
  );
}

/** Lists every VM of which something is left, whether or not it is still in the pool. */
export function VmChoice({ what }: { what: "vm" | "file" }) {
  const [filter, setFilter] = useState("");
  const trash = useTrash();
  const { stored, loading, notes } = useStoredBackups();
  const all = candidates(usePool().vms, trash.data?.vms ?? [], stored);
  const found = all.filter(({ name }) => name.toLowerCase().includes(filter.trim().toLowerCase()));
  const everything = <LinkButton href={href("recover", "everything")}>Restore from a backup</LinkButton>;

  return (
    <Page
      title={what === "vm" ? "Which VM do you need back?" : "Which VM had the file?"}
      back={["Recover", href("recover")]}
      actions={all.length > SHOWN_MAX && <Search label="Find a VM" value={filter} onInput={setFilter} />}
    >
      <ErrorNote error={trash.error} />
      <Group title="Removed" what={what} members={found.filter(({ remains }) => remains)} />
      <Group title="In the pool" what={what} members={found.filter(({ remains }) => !remains)} />
      {all.length > 0 && found.length === 0 && <p class="muted">There are no matching VMs.</p>}
      {all.length === 0 && trash.data && !loading && (
        <Empty icon="vm" title="No VMs were found" actions={everything}>
          If you have backups from another pool, open them first.
        </Empty>
      )}
      {notes}
    </Page>
  );
}
