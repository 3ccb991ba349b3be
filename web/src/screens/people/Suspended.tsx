// Shows who is locked out of the shared folders, and offers to let them back in.
import type { Vm } from "../../api/schema.ts";
import { displayName } from "../../lib/names.ts";
import { Note } from "../../ui/index.ts";
import { ActionsOf } from "../app/Actions.tsx";
import { Asking } from "../app/Parts.tsx";
import { type App, useApp } from "../app/useApp.ts";
import { suspendedLogins } from "../app/versions.ts";

/** With `person`, only that person's login is shown. */
export function Suspensions({ app, person }: { app: App; person?: string }) {
  const logins = suspendedLogins(app.status).filter((login) => person === undefined || login.person === person);
  return (
    <>
      {logins.map((login) => (
        <Note key={login.name} tone="warn">
          <div class="stack">
            <p>
              <strong>{app.status?.people.find(({ id }) => id === login.person)?.name ?? `The login ${login.name}`} is suspended</strong>,
              and cannot open anything in {displayName(app.vm)}.
            </p>
            <div class="row">
              <ActionsOf app={app} subject={login} />
            </div>
          </div>
        </Note>
      ))}
    </>
  );
}

/** The pool knows that someone is suspended, but reading who it is can need the passkey. */
export function SuspendedLogins({ vm }: { vm: Vm }) {
  const reported = vm.app_problems?.some(({ code }) => code === "login-suspended") === true;
  const app = useApp(vm, true, undefined, { prompt: reported });
  const unnamed = reported && suspendedLogins(app.status).length === 0 && app.error !== undefined;
  return (
    <>
      <Suspensions app={app} />
      {unnamed && <Note tone="warn">Someone is suspended from {displayName(vm)}.</Note>}
      {unnamed && <Asking app={app} />}
    </>
  );
}
