// The scanners' logins, and the settings to enter on a scanner.
import type { Vm } from "../../api/schema.ts";
import { Card, Copy, Dialog, Facts } from "../../ui/index.ts";
import { Opens } from "../shared/Opens.tsx";
import { usePorts } from "../vm/Address.tsx";
import { ActionsOf } from "./Actions.tsx";
import { Logins } from "./Logins.tsx";
import { officeHosts, publishedShare, whyNoOffice } from "./office.ts";
import { Buttons, EntryName } from "./Parts.tsx";
import { type Entry, factsLine, type Part, scanFolder } from "./status.ts";
import type { App } from "./useApp.ts";

function Settings({ vm, app, entry, onClose }: { vm: Vm; app: App; entry: Entry; onClose: () => void }) {
  const address = officeHosts(vm, publishedShare(vm, usePorts(vm).ports))?.address;
  const folder = scanFolder(entry) ?? "";
  return (
    <Dialog title={`Settings for ${entry.name}`} onClose={onClose}>
      <p>On the scanner, add a destination of the type “SMB” or “Network folder”, and enter these settings.</p>
      <Facts
        rows={[
          ["Server", address ? <Copy text={address} what="the server" /> : whyNoOffice(vm)],
          ["Port", "445"],
          ["Folder", <Copy text={folder} what="the folder" />],
          ["Full path", address && <Copy text={`\\\\${address}\\${folder}`} what="the path" />],
        ]}
      />
      <Logins app={app} user={entry.name} />
      <p class="hint">
        {vm.lan && "Reserve this address in your router’s DHCP settings, so that it does not change. "}
        If an older scanner cannot connect or rejects the password, see “Set compatibility”.
      </p>
    </Dialog>
  );
}

export function Scanners({ vm, app, part }: { vm: Vm; app: App; part: Part }) {
  if (part.entries.length === 0) return null;

  const row = (entry: Entry) => (
    <li key={entry.name}>
      <EntryName entry={entry}>
        <span class="hint">{factsLine(entry.facts)}</span>
      </EntryName>
      <div class="row">
        <Opens small label={`Settings for ${entry.name}`} dialog={(close) => <Settings vm={vm} app={app} entry={entry} onClose={close} />}>
          Settings
        </Opens>
        <ActionsOf app={app} subject={{ ...entry, actions: entry.actions?.filter((name) => name !== "password-reset") }} />
      </div>
    </li>
  );
  return (
    <Card title="Scanners">
      <ul class="rows">{part.entries.map(row)}</ul>
      <div class="row">
        <Buttons app={app} actions={part.actions} />
      </div>
    </Card>
  );
}
