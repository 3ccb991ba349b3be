import { Page } from "../../ui";

export function VmList({ route }: { route: string[] }) {
  return <Page title="VmList" lead={route.join("/")} />;
}
