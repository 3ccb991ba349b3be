// The parts of an app that the owner's page and a person's page share.
import { path } from "../../api/client";
import type { Vm } from "../../api/types";
import { useGet } from "../../store/hooks";
import { Copy, Dialog, ErrorNote, Facts, Loading } from "../../ui";
import { isWebAddress } from "./apps";

interface Login {
  person: string;
  name: string;
  user: string;
  password: string;
}

export function AppAddress({ url }: { url: string }) {
  return isWebAddress(url) ? <a href={url} target="_blank" rel="noreferrer">{url}</a> : <Copy text={url} what="the address" />;
}

/** `person` is the id of the one who asks, if that is not the owner. */
export function Logins({ vm, person, onClose }: { vm: Pick<Vm, "id" | "name">; person?: string; onClose: () => void }) {
  const { data, error } = useGet<{ logins: Login[] }>(path`/v1/vms/${vm.id}/logins` + (person === undefined ? "" : path`?person=${person}`));
  const none = person === undefined ? "This app has told PPN no login." : "You have no login of your own here. If the owner has just added you, look again in a minute.";
  return (
    <Dialog title={`${person === undefined ? "Logins" : "Your login"} for ${vm.name}`} onClose={onClose}>
      <ErrorNote error={error} />
      {!data && !error && <Loading text={`Asking ${vm.name}`} />}
      {data?.logins.length === 0 && <p>{none}</p>}
      {data?.logins.map((login, index) => (
        <section key={index}>
          {person === undefined && <h3>{login.name || "The owner"}</h3>}
          <Facts rows={[["User", login.user && <Copy text={login.user} what="the user" />], ["Password", login.password && <Copy text={login.password} what="the password" />]]} />
        </section>
      ))}
    </Dialog>
  );
}
