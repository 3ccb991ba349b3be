// Browses the previous versions of shared folders.
import { useState } from "preact/hooks";
import { path } from "../../api/client";
import { Dialog, FormDialog, Note, Select, toast } from "../../ui";
import { Files, type Listing } from "../shared/Files";
import { Opens } from "../shared/Opens";
import { RollbackDialog } from "./Rollback";
import type { App } from "./useApp";
import { useVersionChoice } from "./VersionChoice";
import { folderOptions, type Item, offers } from "./versions";

interface ItemProps {
  app: App;
  item: Item;
  onStarted: () => void;
}

function PurgeDialog({ app, item, onStarted, onClose }: ItemProps & { onClose: () => void }) {
  const purge = async () => {
    const { message } = await app.act("version-purge", { ...item }).finally(app.reload);
    if (message) toast(message);
    onStarted();
  };
  return (
    <FormDialog title={`Purge ${item.name}/${item.path}`} action="Purge" danger onClose={onClose} onSubmit={purge}>
      <Note tone="warn">{offers(app.status, "version-purge")?.help}</Note>
    </FormDialog>
  );
}

function ItemButtons({ version, ...props }: ItemProps & { version: string }) {
  const { app, item, onStarted } = props;
  const rollback = (close: () => void) => <RollbackDialog app={app} first={{ ...item, version }} onStarted={onStarted} onClose={close} />;
  return (
    <>
      <Opens small label={`Roll back ${item.path}`} dialog={rollback}>
        Roll back
      </Opens>
      <Opens small kind="quiet" label={`Purge ${item.path}`} dialog={(close) => <PurgeDialog {...props} onClose={close} />}>
        Purge
      </Opens>
    </>
  );
}

function VersionFiles({ app, onClose }: { app: App; onClose: () => void }) {
  const folders = folderOptions(app.status);
  const [name, setName] = useState(folders[0]?.[0] ?? "");
  const { version, field } = useVersionChoice(app, name);

  const list = (query: string) => {
    const asked = new URLSearchParams(query);
    return app.act<Listing>("version-files", { ...Object.fromEntries(asked), recursive: asked.has("recursive"), name, version });
  };
  const downloadUrl = (names: string[]) => path`/v1/vms/${app.vm.id}/download?path=${[name, ...names].join("/")}&version=${version ?? ""}`;
  const buttons = (names: string[]) =>
    version && <ItemButtons app={app} item={{ name, path: names.join("/") }} version={version} onStarted={onClose} />;

  return (
    <Dialog title="Previous versions" wide onClose={onClose}>
      <Select label="Folder" value={name} options={folders} onChange={setName} />
      {field}
      {version && <Files key={name} route={version} top={name} own={{ list, downloadUrl, buttons }} />}
    </Dialog>
  );
}

export function VersionButtons({ app }: { app: App }) {
  if (!offers(app.status, "folder-rollback") || folderOptions(app.status).length === 0) return null;
  return (
    <>
      <Opens small icon="folder" dialog={(close) => <VersionFiles app={app} onClose={close} />}>
        Browse versions
      </Opens>
      <Opens small dialog={(close) => <RollbackDialog app={app} first={{}} onClose={close} />}>
        Roll back a folder
      </Opens>
    </>
  );
}
