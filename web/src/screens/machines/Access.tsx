// Open invites and admin keys, which give access to the pool. Listing or changing them requires the passkey.
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { command } from "../../api/client.ts";
import { dateTime } from "../../lib/format.ts";
import { useLoad } from "../../store/hooks.ts";
import { Button, Dialog, ErrorNote, FormDialog, Loading, toast } from "../../ui/index.ts";
import { Opens } from "../shared/Opens.tsx";

interface Invite {
  id: string;
  open: boolean;
  uses: number;
  used: number;
  by: string;
  made_unix_ms: number;
  expires_unix_ms: number;
}

interface Admin {
  name: string;
  key: string;
  fingerprint: string;
  powers: string;
  live: boolean;
}

/** Loads the rows that a command lists. `drop` removes a row locally, because reloading would prompt for the passkey again. */
function useRows<T>(name: "invites" | "admins") {
  const { data, error } = useLoad(name, async (signal) => (await command<Record<typeof name, T[]>>(name, {}, undefined, signal))[name]);
  const [dropped, setDropped] = useState<T[]>([]);
  const state = (
    <>
      <ErrorNote error={error} />
      {!data && !error && <Loading />}
    </>
  );
  return { rows: data?.filter((row) => !dropped.includes(row)), drop: (row: T) => setDropped((old) => [...old, row]), state };
}

function Row({ title, hint, children }: { title: string; hint: string; children: ComponentChildren }) {
  return (
    <li>
      <div>
        <strong>{title}</strong>
        <span class="hint">{hint}</span>
      </div>
      {children}
    </li>
  );
}

export function InvitesDialog({ onClose }: { onClose: () => void }) {
  const { rows, drop, state } = useRows<Invite>("invites");
  const open = rows?.filter((invite) => invite.open);
  const close = async (invite: Invite) => {
    await command("invite-close", { id: invite.id });
    drop(invite);
    toast("The invite is closed and can no longer be used.");
  };
  const hint = ({ by, made_unix_ms: made, expires_unix_ms: until, used, uses }: Invite) =>
    `Created by ${by} on ${dateTime(made)}. Used ${used} of ${uses} times. ${until === 0 ? "Never expires" : `Valid until ${dateTime(until)}`}.`;
  return (
    <Dialog title="Active invites" onClose={onClose}>
      <p>Anyone who has an active invite can join the pool. Close any invite that you do not recognise, or that was on a lost USB stick.</p>
      {state}
      {open?.length === 0 && <p class="muted">There are no active invites.</p>}
      <ul class="rows">
        {open?.map((invite) => (
          <Row key={invite.id} title={invite.id} hint={hint(invite)}>
            <Button small label={`Close the invite ${invite.id}`} onClick={() => close(invite)}>
              Close the invite
            </Button>
          </Row>
        ))}
      </ul>
    </Dialog>
  );
}

export function AdminKeysDialog({ onClose }: { onClose: () => void }) {
  const { rows, drop, state } = useRows<Admin>("admins");
  const nameOf = (admin: Admin) => admin.name || "founder";
  const isRoot = (admin: Admin) => admin.powers.split(",").includes("root");
  const remove = (admin: Admin) => (close: () => void) => (
    <FormDialog
      title={`Remove the key ${nameOf(admin)}?`}
      action="Remove"
      danger
      onClose={close}
      onSubmit={() => command("admin-remove", { key: admin.key }).then(() => drop(admin))}
    >
      <p>
        This key will no longer be able to sign changes, and its invites will be closed. Machines and devices that it added stay in the
        pool.
      </p>
    </FormDialog>
  );
  return (
    <Dialog title="Admin keys" onClose={onClose}>
      <p>
        Admin keys control who can join the pool. To replace a root key, you need your recovery phrase: see “The first machine is lost” in
        the manual.
      </p>
      {state}
      <ul class="rows">
        {rows
          ?.filter((admin) => admin.live)
          .map((admin) => (
            <Row key={admin.key} title={nameOf(admin)} hint={`${admin.fingerprint}${isRoot(admin) ? ", a root key" : ""}`}>
              {!isRoot(admin) && <Opens small kind="quiet" icon="trash" label={`Remove ${nameOf(admin)}`} dialog={remove(admin)} />}
            </Row>
          ))}
      </ul>
    </Dialog>
  );
}
