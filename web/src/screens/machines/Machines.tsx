import { Page } from "../../ui";

export function Machines({ route }: { route: string[] }) {
  return <Page title="Machines" lead={route.join("/")} />;
}
