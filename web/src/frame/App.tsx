import { useEffect } from "preact/hooks";
import { useCell } from "../lib/cell";
import { useRoute } from "../lib/route";
import { useLink, watchPool } from "../store/live";
import { login } from "../store/session";
import { Loading } from "../ui";
import { Toasts } from "../ui/Toasts";
import { Screen } from "./screens";

function Frame() {
  const route = useRoute();
  useEffect(() => {
    const controller = new AbortController();
    void watchPool(controller.signal);
    return () => controller.abort();
  }, []);
  return <main>{useLink().state === "connecting" ? <Loading /> : <Screen route={route} />}<Toasts /></main>;
}

export function App() {
  const current = useCell(login);
  if (current.state === "pending") return <Loading />;
  return current.state === "in" ? <Frame /> : <p>{current.message}</p>;
}
