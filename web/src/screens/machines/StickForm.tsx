// Creates ppn.txt for a PPN OS USB stick. Only the invite comes from the pool; the settings never leave the browser.
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { ApiError, request } from "../../api/client.ts";
import type { Answer } from "../../api/schema.ts";
import { dateTime } from "../../lib/format.ts";
import { useAction } from "../../store/hooks.ts";
import { usePool } from "../../store/live.ts";
import { Button, Checkbox, ErrorNote, Note, TextField } from "../../ui/index.ts";
import { useForm } from "../shared/hooks.ts";
import { RELAY_HINT } from "./paths.ts";
import { mistakeIn, NO_SETTINGS, stickFile, tidy } from "./stick.ts";
import { inviteTerms, type Whose } from "./whose.ts";

const INVITE_TTL_S = 7 * 24 * 3600;

function save(text: string) {
  const href = URL.createObjectURL(new Blob([text], { type: "text/plain" }));
  Object.assign(document.createElement("a"), { href, download: "ppn.txt" }).click();
}

interface Made {
  file: string;
  id: string;
  until: number;
  erases: boolean;
}

function Steps({ file, id, until, erases, rented }: Made & { rented: boolean }) {
  return (
    <>
      <ol class="stack" aria-label="Steps">
        <li>
          1. Write <code>ppn-os.img.gz</code> or <code>ppn-os.img</code> to a USB stick with Rufus or balenaEtcher. This erases the USB
          stick. The manual explains how to download the image or build it on Debian.
        </li>
        <li>
          2. Plug the USB stick in again and copy the downloaded file to the PPN-SETUP drive, replacing the existing <code>ppn.txt</code>{" "}
          file. Keep the name exactly the same. If Windows offers to format a drive, choose Cancel.
        </li>
        <li>
          3. Boot the new machine from the USB stick.{" "}
          {erases
            ? "The installer erases the disks you specified without asking for confirmation."
            : "The installer asks for confirmation before it erases a disk."}{" "}
          The machine then appears in the web UI.
        </li>
      </ol>
      {rented && (
        <p>
          For a rented server, you do not need a USB stick. Upload the image as the server’s disk, and paste the contents of this file as
          its user data.
        </p>
      )}
      <Note tone="warn">
        Anyone who has this file can join the pool, so delete it from this PC afterwards. It is valid for one machine until{" "}
        {dateTime(until)}. If you lose the file, close invite {id} under “Active invites”.
      </Note>
      <Button onClick={() => save(file)}>Download it again</Button>
    </>
  );
}

function DiskFields({ bind }: Pick<ReturnType<typeof useForm<typeof NO_SETTINGS>>, "bind">) {
  return (
    <details>
      <summary>Disks</summary>
      <div class="stack">
        <Note tone="warn">
          Leave these fields empty to choose the disks on the machine’s screen, which also shows their serial numbers. Any disk you specify
          here is erased without confirmation.
        </Note>
        <TextField label="Serial number of the system disk" {...bind("erase")} />
        <TextField
          label="Serial number of a second disk for the VMs"
          hint="Leave empty to store VMs on the system disk."
          {...bind("erase-for-vms")}
        />
      </div>
    </details>
  );
}

/** `children` is the field that asks whether the machine is rented. */
export function StickForm({ whose, children }: { whose: Whose; children: ComponentChildren }) {
  const rented = whose === "rented";
  const { machines } = usePool();
  const { form, bind } = useForm(NO_SETTINGS);
  const [relay, setRelay] = useState(false);
  const [made, setMade] = useState<Made>();
  const { busy, error, run } = useAction();
  const make = async () => {
    const settings = tidy({ ...form, ...(rented ? { wifi: "", "wifi-password": "", erase: "", "erase-for-vms": "" } : { advertise: "" }) });
    const mistake = machines.some(({ name }) => name === settings.name)
      ? `A machine named ${settings.name} already exists. Choose another name.`
      : mistakeIn(settings);
    if (settings.name === "pool") throw new ApiError("invalid", "The name pool is reserved for the web UI. Choose another name.");
    if (mistake !== undefined) throw new ApiError("invalid", mistake);
    const invite = await request<Answer<"invite">>("POST", "/v1/invites", {
      ttl_seconds: INVITE_TTL_S,
      ...inviteTerms(whose, relay),
    });
    const file = stickFile(settings, invite.token);
    setMade({ file, id: invite.id, until: invite.expires_unix_ms, erases: settings.erase !== "" });
    save(file);
  };
  if (made !== undefined) return <Steps {...made} rented={rented} />;
  return (
    <>
      {children}
      <TextField label="Name" placeholder="attic" {...bind("name")} />
      {rented && (
        <TextField
          label="Public address"
          hint="Optional. The address that other machines use to reach this one, on UDP and TCP port 51820."
          {...bind("advertise")}
        />
      )}
      {rented && <Checkbox label="Use as a relay" hint={RELAY_HINT} checked={relay} onChange={setRelay} />}
      {!rented && <TextField label="Wi-Fi" hint="The network name. Leave empty for a wired connection." {...bind("wifi")} />}
      {!rented && (
        <TextField
          label="Wi-Fi password"
          hint="The password is saved only in the file and is not sent to the pool."
          {...bind("wifi-password")}
        />
      )}
      <details>
        <summary>Static IP address</summary>
        <div class="stack">
          <TextField
            label="Address"
            placeholder="192.168.1.20/24"
            hint="Leave empty to get an address from the router."
            {...bind("address")}
          />
          <TextField label="Router" placeholder="192.168.1.1" {...bind("gateway")} />
        </div>
      </details>
      {!rented && <DiskFields bind={bind} />}
      <ErrorNote error={error} />
      <Button kind="primary" busy={busy} onClick={() => run(make)}>
        Download ppn.txt
      </Button>
    </>
  );
}
