// Selects the screen other than Home for the first part of a route, and passes it the remaining parts.
import { href } from "../lib/route.ts";
import { Activity } from "../screens/activity/Activity.tsx";
import { SharedFolders } from "../screens/app/SharedFolders.tsx";
import { Backups } from "../screens/backups/Backups.tsx";
import { Machines } from "../screens/machines/Machines.tsx";
import { ChangeApp } from "../screens/new/NewApp.tsx";
import { NewVm } from "../screens/new/NewVm.tsx";
import { People } from "../screens/people/People.tsx";
import { Recover } from "../screens/recover/Recover.tsx";
import { Settings } from "../screens/settings/Settings.tsx";
import { VmScreen } from "../screens/vm/VmScreen.tsx";
import { VmList } from "../screens/vms/VmList.tsx";
import { Empty, LinkButton, Page } from "../ui/index.ts";

export function OtherScreen({ route: [first, ...route] }: { route: string[] }) {
  switch (first) {
    case "folders":
      return <SharedFolders route={route} />;
    case "people":
      return <People route={route} />;
    case "vms":
      return route.length === 0 ? <VmList /> : <VmScreen key={route[0]} route={route} />;
    case "new":
      return route[0] === undefined ? <NewVm /> : <ChangeApp key={route[0]} name={route[0]} />;
    case "machines":
      return <Machines route={route} />;
    case "backups":
      return <Backups />;
    case "recover":
      return <Recover route={route} />;
    case "activity":
      return <Activity route={route} />;
    case "settings":
      return <Settings route={route} />;
    default:
      return (
        <Page title="Not found">
          <Empty icon="search" title="This page does not exist" actions={<LinkButton href={href()}>Go to Home</LinkButton>} />
        </Page>
      );
  }
}
