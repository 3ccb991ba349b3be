// Which screen a route shows. Each gets the rest of the route.
import { href } from "../lib/route";
import { Home } from "../screens/home/Home";
import { VmList } from "../screens/vms/VmList";
import { Empty, lazy, LinkButton, Page } from "../ui";

const Activity = lazy(async () => (await import("../screens/activity/Activity")).Activity);
const Backups = lazy(async () => (await import("../screens/backups/Backups")).Backups);
const Machines = lazy(async () => (await import("../screens/machines/Machines")).Machines);
const NewVm = lazy(async () => (await import("../screens/new/NewVm")).NewVm);
const Settings = lazy(async () => (await import("../screens/settings/Settings")).Settings);
const VmScreen = lazy(async () => (await import("../screens/vm/VmScreen")).VmScreen);

export function Screen({ route: [first, ...route] }: { route: string[] }) {
  switch (first) {
    case undefined:
      return <Home />;
    case "vms":
      return route.length === 0 ? <VmList /> : <VmScreen key={route[0]} route={route} />;
    case "new":
      return <NewVm />;
    case "machines":
      return <Machines route={route} />;
    case "backups":
      return <Backups />;
    case "activity":
      return <Activity route={route} />;
    case "settings":
      return <Settings route={route} />;
    default:
      return (
        <Page title="Not found">
          <Empty icon="search" title="There is no such screen" actions={<LinkButton href={href()}>Go to Home</LinkButton>} />
        </Page>
      );
  }
}
