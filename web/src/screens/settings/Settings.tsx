import { Page } from "../../ui";

export function Settings({ route }: { route: string[] }) {
  return <Page title="Settings" lead={route.join("/")} />;
}
