import { useEffect, useMemo } from "preact/hooks";
import { request } from "../../api/client";
import { useGet } from "../../store/hooks";
import { usePool } from "../../store/live";
import { useMay } from "../../store/session";
import { Button, Card, Copy, Empty, ErrorNote, Facts, FormDialog, Loading } from "../../ui";
import { Opens } from "../shared/Opens";
import { OwnerOnly } from "../shared/OwnerOnly";
import { Trust } from "../shared/Trust";

interface Root {
  name: string;
  certificate: string;
  sha256: string;
  sha1: string;
}

interface State {
  on: boolean;
  http: boolean;
  root?: Root;
  vm_command: string;
}

const fingerprint = (hex: string) => <code>{hex.toUpperCase().replace(/(..)(?!$)/g, "$1 ")}</code>;

function TrustCard({ root }: { root: Root }) {
  const blob = useMemo(() => URL.createObjectURL(new Blob([root.certificate], { type: "application/x-x509-ca-cert" })), [root.certificate]);
  useEffect(() => () => URL.revokeObjectURL(blob), [blob]);
  // The server of `ppn web` does not know the root.
  const file = /^(127\.0\.0\.1|localhost)$/.test(location.hostname) ? blob : "/root.crt";
  return (
    <Card title="Trust the root, once on each device">
      <p class="muted">It can vouch only for names that end in .ppn, and never for your bank or any other site.</p>
      <Trust file={file} />
    </Card>
  );
}

function On({ state, root, onChange }: { state: State; root: Root; onChange: () => void }) {
  const setHttp = (http: boolean) => request("POST", "/v1/https", { http }).then(onChange);
  const switchOff = (close: () => void) => (
    <FormDialog title="Switch HTTP off" action="Switch it off" onClose={close} onSubmit={() => setHttp(false)}>
      <p>Devices can then use this page only as https://pool.ppn. At http://pool.ppn they find how to trust the root.</p>
    </FormDialog>
  );
  const replace = (close: () => void) => (
    <FormDialog
      title="Replace the root"
      action="Replace it"
      danger
      onClose={close}
      onSubmit={() => request("POST", "/v1/https/new-root", {}).then(onChange)}
    >
      <p>
        Do this after a machine of yours was stolen and revoked. On every device you must then remove the old root, and trust the new one.
      </p>
    </FormDialog>
  );
  const actions = useMay().own && (
    <>
      {state.http ? (
        <Opens small dialog={switchOff}>
          Switch HTTP off
        </Opens>
      ) : (
        <Button small onClick={() => setHttp(true)}>
          Switch HTTP on
        </Button>
      )}
      <Opens small kind="quiet" dialog={replace}>
        Replace the root
      </Opens>
    </>
  );
  return (
    <>
      <Card title="HTTPS" actions={actions}>
        <Facts
          rows={[
            ["This page", state.http ? "https://pool.ppn, and also http://pool.ppn" : "Only https://pool.ppn"],
            ["Root", root.name],
            ["SHA-256", fingerprint(root.sha256)],
            ["SHA-1", fingerprint(root.sha1)],
          ]}
        />
        <OwnerOnly what="switch HTTP off or on, or to replace the root" />
      </Card>
      <TrustCard root={root} />
      <Card title="A certificate for a VM">
        <p class="muted">
          Paste this into the VM’s console. The VM then has a certificate for its own name in /etc/ssl/ppn, and renews it by itself. Its key
          never leaves it.
        </p>
        <Copy text={state.vm_command} what="the command" />
      </Card>
    </>
  );
}

export function Https() {
  const { data, error, reload } = useGet<State>("/v1/https", [usePool().seen.history]);
  const switchOn = useMay().operate && (
    <Button kind="primary" onClick={() => request("POST", "/v1/https/on", {}).then(reload)}>
      Switch HTTPS on
    </Button>
  );
  if (data?.root)
    return (
      <div class="stack">
        <ErrorNote error={error} />
        <On state={data} root={data.root} onChange={reload} />
      </div>
    );
  return (
    <Card title="HTTPS">
      <ErrorNote error={error} />
      {!data && !error && <Loading />}
      {data?.on && (
        <Empty icon="lock" title="This machine has no certificates">
          It is rented, or may not operate. Open the page through a machine of your own.
        </Empty>
      )}
      {data?.on === false && (
        <Empty icon="lock" title="Browsers call this page and your VMs “not secure”" actions={switchOn}>
          With HTTPS the pool makes its own certificates for names in .ppn. All that works now goes on working.
        </Empty>
      )}
    </Card>
  );
}
