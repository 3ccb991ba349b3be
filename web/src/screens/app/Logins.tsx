import { path, request } from "../../api/client.ts";
import type { Answer } from "../../api/schema.ts";
import { useLoad } from "../../store/hooks.ts";
import { useSession } from "../../store/session.ts";
import { Copy, Dialog, ErrorNote, Facts, Loading, Note } from "../../ui/index.ts";
import { isShare } from "../shared/apps.ts";
import { ActionsOf } from "./Actions.tsx";
import { scanFolder } from "./status.ts";
import { type App, forPerson } from "./useApp.ts";

const NEW_LOGIN_TRIES = 15;
const NEW_LOGIN_GAP_MS = 4000;

type Login = Answer<"vm_logins">["logins"][number];

interface Props {
  app: App;
  /** The ID of the person whose logins are shown. If omitted, all logins are shown. */
  person?: string;
  /** Shows only the login with this username. */
  user?: string;
}

/** Shared folders give each person a login. Retry if there is none, because their machine may not know about a new person yet. */
async function loadLogins({ app: { vm, reload }, person }: Props, signal: AbortSignal): Promise<Login[]> {
  const url = path`/v1/vms/${vm.id}/logins` + forPerson(person);
  for (let tries = 1; ; tries++) {
    const { logins } = await request<Answer<"vm_logins">>("GET", url, undefined, signal);
    if (logins.length > 0 || !isShare(vm) || tries === NEW_LOGIN_TRIES) return logins;
    reload(); // Requesting the status makes the guest refresh its list of people.
    await new Promise((resolve) => setTimeout(resolve, NEW_LOGIN_GAP_MS));
  }
}

function OneLogin({ app, login, onChange }: { app: App; login: Login; onChange: () => void }) {
  const entry = app.status?.entries.find(({ kind, name }) => kind === "login" && name === login.user);
  const password = login.changed
    ? "The user has changed this password, so it cannot be shown."
    : login.password && <Copy text={login.password} what="the password" />;
  return (
    <Facts
      rows={[
        ["Username", login.user && <Copy text={login.user} what="the username" />],
        [
          "Password",
          password && (
            <div class="row">
              {password}
              {entry && <ActionsOf app={app} subject={entry} onDone={onChange} />}
            </div>
          ),
        ],
      ]}
    />
  );
}

export function Logins({ app, person, user }: Props) {
  const { data, error, reload } = useLoad(`${app.vm.id} ${person ?? ""}`, (signal) => loadLogins({ app, person }, signal));
  // Only the owner can act on an error, so a person sees a general message instead.
  const asPerson = useSession().right === "person";
  const isScanner = (login: Login) => app.status?.entries.some((entry) => entry.name === login.user && scanFolder(entry));
  return (
    <>
      {error && asPerson ? (
        <Note tone="warn">Your login is not available right now. Ask the owner for it.</Note>
      ) : (
        <ErrorNote error={error} />
      )}
      {!data && !error && <Loading text={`Contacting ${app.vm.name}`} />}
      {data?.length === 0 && (
        <p>
          {app.vm.name} has no {person && "personal "}logins. New logins can take a minute to appear.
        </p>
      )}
      {data
        ?.filter((login) => user === undefined || login.user === user)
        .map((login) => (
          <section key={`${login.person} ${login.user}`}>
            {(person ?? user) === undefined && <h3>{login.name || (isScanner(login) ? "Scanner" : "The owner")}</h3>}
            <OneLogin app={app} login={login} onChange={reload} />
          </section>
        ))}
    </>
  );
}

export function LoginsDialog({ title, onClose, ...props }: Props & { title: string; onClose: () => void }) {
  return (
    <Dialog title={title} onClose={onClose}>
      <Logins {...props} />
    </Dialog>
  );
}
