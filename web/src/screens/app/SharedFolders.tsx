// The Folders entry. Its route is an app, followed by a folder and a path. The app can be omitted if the pool has only one.
import { useState } from "preact/hooks";
import { usePool } from "../../store/live.ts";
import { findVm } from "../../store/pool.ts";
import { useMay } from "../../store/session.ts";
import { Empty, ErrorNote, Loading, Note, Page } from "../../ui/index.ts";
import { NewApp, useRecipes } from "../new/NewApp.tsx";
import { FOLDERS_RECIPE, isShare } from "../shared/apps.ts";
import { VmCard } from "../vms/VmCard.tsx";
import { FoldersScreen } from "./FoldersScreen.tsx";

function SetUp() {
  const { own } = useMay();
  const { data, error } = useRecipes(own);
  const recipe = data?.recipes.find(({ name }) => name === FOLDERS_RECIPE);
  return (
    <Page title="Set up shared folders" lead={recipe?.description}>
      <ErrorNote error={error} />
      {!own && (
        <Empty icon="folder" title="No shared folders yet">
          The owner can set them up. Doing so from a phone or PC requires HTTPS.
        </Empty>
      )}
      {own && !data && !error && <Loading />}
      {recipe && <NewApp recipe={recipe} />}
    </Page>
  );
}

function AllApps({ missing }: { missing: string | undefined }) {
  const pool = usePool();
  const shares = pool.vms.filter(isShare);
  // Keep the setup form open until it has finished, even though the pool lists the new app much earlier.
  const [hadNone] = useState(shares.length === 0);
  if (hadNone) return <SetUp />;
  if (shares[0] && shares.length === 1 && missing === undefined) return <FoldersScreen vm={shares[0]} item={[]} />;

  return (
    <Page title="Shared folders">
      {missing !== undefined && (
        <Note tone="warn">There are no shared folders named {missing}. They may have been renamed or removed.</Note>
      )}
      <h2 class="unseen">File servers</h2>
      <div class="grid">
        {shares.map((vm) => (
          <VmCard key={vm.id} vm={vm} pool={pool} latest={undefined} screen="folders" />
        ))}
      </div>
    </Page>
  );
}

export function SharedFolders({ route: [key, ...item] }: { route: string[] }) {
  const vm = findVm(usePool(), key ?? "");
  return vm && isShare(vm) ? <FoldersScreen key={vm.id} vm={vm} item={item} /> : <AllApps missing={key} />;
}
