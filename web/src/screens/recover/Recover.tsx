// Asks what was lost, and selects the screen that brings it back.
import { href } from "../../lib/route.ts";
import { usePool } from "../../store/live.ts";
import { Page } from "../../ui/index.ts";
import { isShare } from "../shared/apps.ts";
import { Everything } from "./Everything.tsx";
import { LostMachine } from "./LostMachine.tsx";
import { type Option, Options } from "./Options.tsx";
import "./recover.css";
import { VmChoice } from "./VmChoice.tsx";
import { VmTimeline } from "./VmTimeline.tsx";

function Question() {
  const hasFolders = usePool().vms.some(isShare);
  const files = hasFolders ? href("folders") : href("recover", "file");
  const options: Option[] = [
    { icon: "file", title: "A file", text: "It was deleted, overwritten or damaged.", href: files },
    { icon: "folder", title: "A folder", text: "Many files are missing or have changed.", href: files },
    { icon: "vm", title: "A VM", text: "It was removed, or it no longer works.", href: href("recover", "vm") },
    { icon: "machine", title: "A machine", text: "It has failed, or it was stolen.", href: href("recover", "machine") },
    { icon: "backup", title: "Everything", text: "Only the backups are left, as after a fire.", href: href("recover", "everything") },
  ];

  return (
    <Page title="What did you lose?" lead="Nothing changes until you have seen what will happen, and confirmed it.">
      <Options label="What did you lose?" options={options} />
      {hasFolders && (
        <p class="muted">
          If the file was not in a shared folder, <a href={href("recover", "file")}>look inside a VM</a>.
        </p>
      )}
    </Page>
  );
}

export function Recover({ route: [what, id] }: { route: string[] }) {
  if (what === "vm" || what === "file") return id === undefined ? <VmChoice what={what} /> : <VmTimeline what={what} id={id} />;
  if (what === "machine") return <LostMachine />;
  return what === "everything" ? <Everything /> : <Question />;
}
