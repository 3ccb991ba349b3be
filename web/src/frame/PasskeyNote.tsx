import { request } from "../api/client.ts";
import { create } from "../api/passkey.ts";
import type { Answer } from "../api/schema.ts";
import { href } from "../lib/route.ts";
import { useGet } from "../store/hooks.ts";
import { usePool } from "../store/live.ts";
import { useMay, useSession } from "../store/session.ts";
import { Button, Note, toast } from "../ui/index.ts";

/** Prompts the owner to switch this device to HTTPS, and then to create a passkey. */
export function PasskeyNote() {
  const { right, device, who } = useSession();
  const { own } = useMay();
  const { status, seen } = usePool();
  const { data, reload } = useGet<Answer<"passkey">>(own && device ? "/v1/passkey" : null, [seen["log-entry"]]);
  const make = async () => {
    await request("POST", "/v1/passkey", await create(status?.network ?? "PPN", who));
    toast("Passkey created.");
    reload();
  };
  if (right !== "owner" || !device || (own && data?.exists !== false)) return null;
  return (
    <div class="banner">
      <Note tone="warn">
        {!own && (
          <>
            To manage machines, people and keys from this device, <a href={href("settings", "https")}>set up HTTPS</a> and open{" "}
            <a href="https://pool.ppn/">https://pool.ppn</a>.
          </>
        )}
        {data?.may_add === true && (
          <div class="stack">
            <p>
              This device needs a passkey. You will then be asked for your fingerprint, face or PIN before you change machines, people or
              keys, and before any action that can destroy or reveal data.
            </p>
            <div>
              <Button small kind="primary" onClick={make}>
                Create a passkey
              </Button>
            </div>
          </div>
        )}
        {data?.may_add === false && (
          <>
            The 24 hours for creating a passkey on this device have passed. Grant it Owner access again from another owner device, or run{" "}
            <code>ppn device may {who} owner</code>
          </>
        )}
      </Note>
    </div>
  );
}
