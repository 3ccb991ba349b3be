import { request } from "../api/client";
import { create } from "../api/passkey";
import { href } from "../lib/route";
import { useGet } from "../store/hooks";
import { usePool } from "../store/live";
import { useMay, useSession } from "../store/session";
import { Button, Note, toast } from "../ui";

/** Leads the owner's device to HTTPS, and then to its passkey. */
export function PasskeyNote() {
  const { right, device, who } = useSession();
  const { own } = useMay();
  const { status, seen } = usePool();
  const { data, reload } = useGet<{ exists: boolean; may_add: boolean }>(own && device ? "/v1/passkey" : null, [seen["log-entry"]]);
  const make = async () => {
    await request("POST", "/v1/passkey", await create(status?.network ?? "PPN", who));
    toast("The passkey is made.");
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
              This device needs a passkey. It then asks for your fingerprint, face or PIN before it changes machines, people or keys, or can
              destroy or show data.
            </p>
            <div>
              <Button small kind="primary" onClick={make}>
                Make the passkey
              </Button>
            </div>
          </div>
        )}
        {data?.may_add === false && (
          <>
            This device made no passkey within a day. Give it its right again, on another device of the owner or with{" "}
            <code>ppn device may {who} owner</code>
          </>
        )}
      </Note>
    </div>
  );
}
