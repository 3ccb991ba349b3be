import { Page } from "../../ui";

export function VmScreen({ route }: { route: string[] }) {
  return <Page title="VmScreen" lead={route.join("/")} />;
}
