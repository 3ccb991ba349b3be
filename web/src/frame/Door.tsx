// The screen for a user who is not signed in, which explains why and what to do.
import type { ComponentChildren } from "preact";
import { Trust } from "../screens/shared/Trust.tsx";
import { type Login, logIn } from "../store/session.ts";
import { Button, Copy, LinkButton, Prose } from "../ui/index.ts";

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
  link: "This link is no longer valid",
  none: "You need a sign-in link",
  ended: "This session has ended",
  offline: "The web UI is not responding",
};
const REASONS = {
  link: "Each link can be used once and expires after 10 minutes.",
  none: "Each tab needs its own link.",
  ended: "The web UI’s server was restarted.",
  offline: "The web UI’s server has stopped.",
};

export function Refused({ why, message }: Extract<Login, { state: "out" }>) {
  if (why === "https") {
    return (
      <Door title="The web UI requires HTTPS">
        <LinkButton kind="primary" href="https://pool.ppn/">
          Open https://pool.ppn
        </LinkButton>
        <p class="muted">
          On a new device, or if your browser shows a warning, first follow the steps below to trust the pool’s root certificate. Its
          fingerprint is shown under Settings › HTTPS on the owner’s devices, by <code>ppn https</code> on a machine, and under Checks on
          the screen of PPN OS.
        </p>
        <Trust file="/root.crt" />
      </Door>
    );
  }
  if (location.hostname === "127.0.0.1" || location.hostname === "localhost") {
    return (
      <Door title={TITLES[why]}>
        <p class="muted">{REASONS[why]} To get a new link, press Enter in the terminal where this command is running, or run it again:</p>
        <Copy text="ppn web" what="the command" />
        <p class="hint">Your VMs keep running whether or not the web UI is open.</p>
      </Door>
    );
  }
  return (
    <Door title={why === "offline" ? TITLES.offline : "This device has no access to the web UI"}>
      <p class="muted">{why === "offline" ? "Check that this device's WireGuard tunnel is on." : <Prose text={message} />}</p>
      <Button kind="primary" onClick={logIn}>
        Try again
      </Button>
    </Door>
  );
}
