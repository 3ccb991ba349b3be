import { useEffect, useMemo } from "preact/hooks";
import { request } from "../../api/client.ts";
import type { Answer } from "../../api/schema.ts";
import { useGet } from "../../store/hooks.ts";
import { usePool } from "../../store/live.ts";
import { useMay } from "../../store/session.ts";
import { Button, Card, Copy, Empty, ErrorNote, Facts, FormDialog, Loading } from "../../ui/index.ts";
import { Opens } from "../shared/Opens.tsx";
import { OwnerOnly } from "../shared/OwnerOnly.tsx";
import { Trust } from "../shared/Trust.tsx";

type Root = NonNullable<State["root"]>;

type State = Answer<"https">;

const fingerprint = (hex: string) => <code>{hex.toUpperCase().replace(/(..)(?!$)/g, "$1 ")}</code>;

function TrustCard({ root }: { root: Root }) {
  const blob = useMemo(() => URL.createObjectURL(new Blob([root.certificate], { type: "application/x-x509-ca-cert" })), [root.certificate]);
  useEffect(() => () => URL.revokeObjectURL(blob), [blob]);
  // The local server that `ppn web` starts does not serve the root certificate.
  const file = /^(127\.0\.0\.1|localhost)$/.test(location.hostname) ? blob : "/root.crt";
  return (
    <Card title="Trust the root certificate on each device">
      <p class="muted">
        This certificate is only valid for names that end in .ppn. It cannot be used to impersonate your bank or any other site.
      </p>
      <Trust file={file} />
    </Card>
  );
}

function On({ state, root, onChange }: { state: State; root: Root; onChange: () => void }) {
  const setHttp = (http: boolean) => request("POST", "/v1/https", { http }).then(onChange);
  const switchOff = (close: () => void) => (
    <FormDialog title="Turn off HTTP" action="Turn off" onClose={close} onSubmit={() => setHttp(false)}>
      <p>
        Programs, and browsers that have not switched to HTTPS yet, will have to use https://pool.ppn. Devices that open http://pool.ppn
        will see instructions for trusting the root certificate.
      </p>
    </FormDialog>
  );
  const replace = (close: () => void) => (
    <FormDialog
      title="Replace the root certificate"
      action="Replace"
      danger
      onClose={close}
      onSubmit={() => request("POST", "/v1/https/new-root", {}).then(onChange)}
    >
      <p>
        Do this after you revoke a stolen machine. You must then remove the old root certificate from every device and trust the new one.
      </p>
    </FormDialog>
  );
  const actions = useMay().own && (
    <>
      {state.http ? (
        <Opens small dialog={switchOff}>
          Turn off HTTP
        </Opens>
      ) : (
        <Button small onClick={() => setHttp(true)}>
          Turn on HTTP
        </Button>
      )}
      <Opens small kind="quiet" dialog={replace}>
        Replace the root certificate
      </Opens>
    </>
  );
  return (
    <>
      <Card title="HTTPS" actions={actions}>
        <Facts
          rows={[
            ["Web UI", state.http ? "https://pool.ppn. Programs can also use http://pool.ppn." : "Only https://pool.ppn"],
            ["Root certificate", root.name],
            ["SHA-256", fingerprint(root.sha256)],
            ["SHA-1", fingerprint(root.sha1)],
          ]}
        />
        <OwnerOnly what="turn HTTP on or off, or to replace the root certificate" />
      </Card>
      <TrustCard root={root} />
      <Card title="A certificate for a VM">
        <p class="muted">
          Paste this command into the VM’s console. It installs a certificate for the VM’s name in /etc/ssl/ppn and sets up automatic
          renewal. The private key never leaves the VM.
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
      Turn on HTTPS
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
          This machine is rented or does not have permission to control the pool. Open the web UI through one of your own machines.
        </Empty>
      )}
      {data?.on === false && (
        <Empty icon="lock" title="Browsers mark the web UI and your VMs as “not secure”" actions={switchOn}>
          PPN turns HTTPS on once all of your machines are upgraded and running. The pool then issues its own certificates for .ppn names.
        </Empty>
      )}
    </Card>
  );
}
