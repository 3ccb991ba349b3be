import "./ui/base.css";
import "./ui/parts.css";
import "./frame/frame.css";
import { render } from "preact";
import { setReplicaWarning } from "./api/client.ts";
import { App } from "./frame/App.tsx";
import { logIn } from "./store/session.ts";
import { toast } from "./ui/index.ts";

// Pasting a new sign-in link into this tab changes only the hash, and does not reload the page.
addEventListener("hashchange", () => {
  if (location.hash.startsWith("#code=")) void logIn();
});
setReplicaWarning((warning, advice) => toast({ warning, advice }));
void logIn();
render(<App />, document.getElementById("app") ?? document.body);
