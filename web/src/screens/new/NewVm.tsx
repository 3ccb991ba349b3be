import { Page } from "../../ui";

export function NewVm({ route }: { route: string[] }) {
  return <Page title="NewVm" lead={route.join("/")} />;
}
