import { useState } from "preact/hooks";
import { useLoad } from "../../store/hooks";
import { ErrorNote, Loading, Note, Select } from "../../ui";
import type { Entry } from "./status";
import type { App } from "./useApp";
import { chosenVersion, versionOption } from "./versions";

export interface VersionList {
  /** A machine that runs 0.4.0 drops this list. */
  entries?: Entry[];
  /** Where the item is on the VM's disk. */
  path: string;
}

/** Loads the versions of a folder. Returns the selected one, and the field that selects it. */
export function useVersionChoice(app: App, folder: string, first = "") {
  const [chosen, setChosen] = useState(first);
  const { data, error } = useLoad(folder, () => app.act<VersionList>("version-list", { name: folder }));
  const versions = data?.entries ?? [];
  const version = chosenVersion(versions, chosen);

  const field = (
    <>
      <ErrorNote error={error} />
      {!data && !error && <Loading text="Loading versions" />}
      {data && !data.entries && <Note tone="warn">To use versions here, upgrade PPN on the machine that runs this app.</Note>}
      {data?.entries?.length === 0 && <Note>This folder has no previous versions yet.</Note>}
      {version && <Select label="Version" value={version} options={versions.map(versionOption)} onChange={setChosen} />}
    </>
  );
  return { version, field };
}
