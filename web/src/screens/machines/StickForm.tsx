// Makes ppn.txt for a stick with PPN OS. Only the invite comes from the pool; the settings never leave the browser.
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { ApiError, request } from "../../api/client";
import { dateTime } from "../../lib/format";
import { useAction } from "../../store/hooks";
import { usePool } from "../../store/live";
import { Button, Checkbox, ErrorNote, Note, TextField } from "../../ui";
import { useForm } from "../shared/hooks";
import { mistakeIn, NO_SETTINGS, stickFile, tidy } from "./stick";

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
          1. Write <code>ppn-os.img.gz</code> or <code>ppn-os.img</code> onto a USB stick, with Rufus or balenaEtcher. That erases the
          stick. The image comes from a download site, or is built on Debian, as the manual says.
        </li>
        <li>
          2. Plug the stick in again, and copy the file to its drive PPN-SETUP, in place of the <code>ppn.txt</code> there. Keep exactly
          that name. If Windows offers to format a drive, choose Cancel.
        </li>
        <li>
          3. Start the new machine from the stick.{" "}
          {erases ? "It erases the disks that you have named, without a question." : "Its screen asks before it erases a disk."} Then the
          machine appears here.
        </li>
      </ol>
      {rented && <p>A provider takes no stick: give it the image as the server’s disk, and the text of this file as its user data.</p>}
      <Note tone="warn">
        Whoever has the file gets in, so delete it from this PC afterwards. It is good for one machine, until {dateTime(until)}. If you lose
        it, close {id} under “Open invites”.
      </Note>
      <Button onClick={() => save(file)}>Download it again</Button>
    </>
  );
}

/** `children` ask whose machine it is. */
export function StickForm({ rented, children }: { rented: boolean; children: ComponentChildren }) {
  const { machines } = usePool();
  const { form, bind } = useForm(NO_SETTINGS);
  const [relay, setRelay] = useState(false);
  const [made, setMade] = useState<Made>();
  const { busy, error, run } = useAction();
  const make = async () => {
    const settings = tidy({ ...form, ...(rented ? { wifi: "", "wifi-password": "", erase: "", "erase-for-vms": "" } : { advertise: "" }) });
    const mistake = machines.some(({ name }) => name === settings.name)
      ? `There is a machine ${settings.name} already. Choose another name.`
      : mistakeIn(settings);
    if (mistake !== undefined) throw new ApiError("invalid", mistake);
    const rights = rented && { rights: relay ? "host,relay,rented" : "host,rented" };
    const invite = await request<{ id: string; token: string; expires_unix_ms: number }>("POST", "/v1/invites", {
      ttl_seconds: INVITE_TTL_S,
      ...rights,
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
      {rented && <TextField label="Public address" hint="Optional: where the other machines reach it." {...bind("advertise")} />}
      {rented && (
        <Checkbox
          label="Let it relay"
          hint="It passes on packets, which it cannot read, between machines that cannot meet."
          checked={relay}
          onChange={setRelay}
        />
      )}
      {!rented && <TextField label="Wi-Fi" hint="Its name. With a cable, leave this empty." {...bind("wifi")} />}
      {!rented && <TextField label="Wi-Fi password" hint="It goes only into the file, and not to the pool." {...bind("wifi-password")} />}
      <details>
        <summary>Fixed address</summary>
        <div class="stack">
          <TextField label="Address" placeholder="192.168.1.20/24" hint="Without one, the router gives an address." {...bind("address")} />
          <TextField label="Router" placeholder="192.168.1.1" {...bind("gateway")} />
        </div>
      </details>
      {!rented && (
        <details>
          <summary>Disks</summary>
          <div class="stack">
            <Note tone="warn">
              Leave these empty to choose on the machine’s screen, which also shows the serial numbers. A disk that you name here is erased
              without a question.
            </Note>
            <TextField label="Serial number of the disk for the system" {...bind("erase")} />
            <TextField
              label="Serial number of a second disk for the VMs"
              hint="Without one, the VMs lie on the system’s disk."
              {...bind("erase-for-vms")}
            />
          </div>
        </details>
      )}
      <ErrorNote error={error} />
      <Button kind="primary" busy={busy} onClick={() => run(make)}>
        Download ppn.txt
      </Button>
    </>
  );
}
