// What a person sees who is not in: why, and what to do.
import type { ComponentChildren } from "preact";
import { Trust } from "../screens/shared/Trust";
import { type Login, logIn } from "../store/session";
import { Button, Copy, LinkButton, Prose } from "../ui";

export function Door({ title, children }: { title: string; children: ComponentChildren }) {
  return (
    <main class="door">
      <div class="card stack">
        <img src="/icon.svg" alt="" width="40" height="40" />
        <h1>{title}</h1>
        {children}
      </div>
    </main>
  );
}

const TITLES = {
  link: "This link does not work any more",
  none: "This page opens with a link",
  ended: "This session has ended",
  offline: "The page gets no answer",
};
const REASONS = {
  link: "A link works once, and only for 10 minutes.",
  none: "Each tab needs its own link.",
  ended: "The program that served it was started again.",
  offline: "The program that served it has ended.",
};

export function Refused({ why, message }: Extract<Login, { state: "out" }>) {
  if (why === "https") {
    return (
      <Door title="This page opens by HTTPS">
        <LinkButton kind="primary" href="https://pool.ppn/">
          Open https://pool.ppn
        </LinkButton>
        <p class="muted">
          If the browser warns you there, this device must first trust the pool’s root. Ask the owner for its fingerprint, which is under
          Settings, HTTPS.
        </p>
        <Trust file="/root.crt" />
      </Door>
    );
  }
  if (location.hostname === "127.0.0.1" || location.hostname === "localhost") {
    return (
      <Door title={TITLES[why]}>
        <p class="muted">{REASONS[why]} For a new link, press Enter where this command runs, or run it again:</p>
        <Copy text="ppn web" what="the command" />
        <p class="hint">Your VMs run on, with or without this page.</p>
      </Door>
    );
  }
  return (
    <Door title={why === "offline" ? TITLES.offline : "This device may not open the page"}>
      <p class="muted">{why === "offline" ? "Check that this device's WireGuard tunnel is on." : <Prose text={message} />}</p>
      <Button kind="primary" onClick={logIn}>
        Try again
      </Button>
    </Door>
  );
}
