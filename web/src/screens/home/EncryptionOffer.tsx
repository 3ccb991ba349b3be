import { useState } from "preact/hooks";
import { usePool } from "../../store/live.ts";
import { useMay } from "../../store/session.ts";
import { Button, Card } from "../../ui/index.ts";
import { useEncryption } from "../shared/useEncryption.ts";
import { offersEncryption } from "./setup.ts";

/** The browser never sees the recovery phrase, so it can only say where to enter it. `ppn setup` also deals with the swap space. */
export function EncryptionOffer() {
  const { own } = useMay();
  const key = `ppn-encryption-declined-${usePool().status?.network_id ?? ""}`;
  const [declined, setDeclined] = useState(() => localStorage.getItem(key) !== null);
  const { data } = useEncryption(own && !declined);
  if (!own || declined || !data || !offersEncryption(data)) return null;

  const decline = () => {
    localStorage.setItem(key, "1");
    setDeclined(true);
  };
  const actions = (
    <Button small kind="quiet" onClick={decline}>
      No thanks
    </Button>
  );
  return (
    <Card title="Protect your data from theft" actions={actions}>
      <p>
        With encryption, someone who steals a machine cannot read new VMs or open your backups. You enter the recovery phrase once, and your
        machines then unlock each other.
      </p>
      <p>
        Turn it on at one of your own machines, because the recovery phrase must never be entered in a browser. On PPN OS, press e at the
        machine’s screen, and then Enter. On Debian, run <code>sudo ppn setup</code>.
      </p>
    </Card>
  );
}
