import { Page } from "../../ui";

export function Home({ route }: { route: string[] }) {
  return <Page title="Home" lead={route.join("/")} />;
}
