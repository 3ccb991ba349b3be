import { Page } from "../../ui";

export function Backups({ route }: { route: string[] }) {
  return <Page title="Backups" lead={route.join("/")} />;
}
