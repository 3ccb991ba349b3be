import { Page } from "../../ui";

export function Activity({ route }: { route: string[] }) {
  return <Page title="Activity" lead={route.join("/")} />;
}
