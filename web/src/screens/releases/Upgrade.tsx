import { useState } from "preact/hooks";
import { ApiError, request, upload } from "../../api/client.ts";
import type { Answer, Upgrade } from "../../api/schema.ts";
import { ago, bytes, capital, list } from "../../lib/format.ts";
import { href } from "../../lib/route.ts";
import type { Tone } from "../../lib/states.ts";
import { useAction, useNow } from "../../store/hooks.ts";
import { useMay } from "../../store/session.ts";
import { Badge, Button, Card, ErrorNote, Facts, Field, FormDialog, Note, Progress } from "../../ui/index.ts";
import { packagesText } from "../machines/updates.ts";
import { useLifetime } from "../shared/hooks.ts";

const RELEASE_MAX_BYTES = 2 ** 31;
/** In any state that is not listed, the machine has not finished installing the approved release. */
const TONES: Partial<Record<string, Tone>> = {
  none: "quiet",
  current: "good",
  newer: "good",
  stopped: "quiet",
  unknown: "quiet",
  problem: "warn",
  unapproved: "warn",
  failed: "bad",
};

/** The approval needs a separate click after the upload, because a browser prompts for a passkey only directly after a click. */
function UpgradeDialog({ onClose }: { onClose: () => void }) {
  const [file, setFile] = useState<File>();
  const [sent, setSent] = useState<number>();
  const [release, setRelease] = useState<Answer<"release_put">>();
  const signal = useLifetime();
  const now = useNow();
  const submit = async () => {
    if (release) return request("POST", "/v1/upgrade", { release: release.sha256 });
    // Check the file first, because a browser reports a refusal only after it has uploaded everything.
    if (!file || /\.img(\.\w+)?$/.test(file.name))
      throw new ApiError(
        "invalid",
        "This is the USB stick image for installing a new machine. Choose the accompanying ppn-os.release file instead.",
      );
    if (file.size > RELEASE_MAX_BYTES)
      throw new ApiError("invalid", "This file is too large: a PPN OS release is at most 2 GiB. Choose the ppn-os.release file.");
    setSent(0);
    setRelease(await upload<Answer<"release_put">>("/v1/upgrade/release", file, setSent, signal).finally(() => setSent(undefined)));
    return "stay";
  };
  return (
    <FormDialog title="Upgrade PPN OS" action={release ? "Approve and upgrade" : "Upload"} onSubmit={submit} onClose={onClose}>
      {!release && (
        <Field label="Release" hint="Choose the file that ends in .release. Nothing is installed until you approve it.">
          {(ids) => <input {...ids} type="file" required onChange={(event) => setFile(event.currentTarget.files?.[0])} />}
        </Field>
      )}
      {file && sent !== undefined && (
        <Progress label="Uploading" done={sent} total={file.size} text={`${bytes(sent)} of ${bytes(file.size)}`} />
      )}
      {release && (
        <Facts
          rows={[
            ["Version", release.version],
            ["Debian packages", `fetched ${ago(release.packages_unix_ms, now)}`],
            ["SHA-256", release.sha256.replace(/.{16}/g, "$& ")],
          ]}
        />
      )}
      {release && (
        <Note tone="warn">
          A release has full control of your machines, so only approve it if you trust the publisher. The machines reboot one at a time. Any
          VM that cannot be moved is shut down and started again.
        </Note>
      )}
    </FormDialog>
  );
}

/** Lists the PPN OS machines. With `onlyNews`, the card is shown only while an upgrade is running or has stopped. */
export function UpgradeCard({ upgrade, onChange, onlyNews }: { upgrade: Upgrade; onChange: () => void; onlyNews?: boolean }) {
  const [open, setOpen] = useState(false);
  const { busy, error, run } = useAction();
  const { own } = useMay();
  const now = useNow();
  const { approved, stopped, nodes, feed } = upgrade;
  const runs = nodes.some(({ state }) => TONES[state] === undefined || TONES[state] === "warn");
  const waiting = nodes.filter(({ state }) => state === "unapproved").map(({ name }) => name);
  if (onlyNews && !runs && !stopped && !open) return null;
  const sign = (body: object) => void run(() => request("POST", "/v1/upgrade", body)).then(onChange);
  const actions = own && (
    <div class="row">
      {stopped && (
        <Button small disabled={busy} onClick={() => sign({ release: approved?.release })}>
          Try again
        </Button>
      )}
      {approved && nodes.some(({ state }) => state !== "current") && (
        <Button small disabled={busy} onClick={() => sign({ withdraw: true })}>
          Withdraw
        </Button>
      )}
      <Button small onClick={() => setOpen(true)}>
        Upgrade
      </Button>
    </div>
  );
  return (
    <Card title="PPN OS" actions={actions}>
      {stopped && (
        <Note tone="bad">
          The upgrade has stopped at {stopped.node}: {stopped.cause}. No other machines will install this release.
        </Note>
      )}
      {waiting.length > 0 && (
        <Note tone="warn">
          These sealed machines are waiting for you to approve the release: {list(waiting)}. Approve it from a trusted device,{" "}
          <a href={href("settings", "encryption")}>under Encryption</a>.
        </Note>
      )}
      <ErrorNote error={error} />
      <ul class="rows">
        {nodes.map((node) => (
          <li key={node.name}>
            <div>
              <strong>{node.name}</strong>
              <span class="hint">
                Release {node.release} · {packagesText(node, now)}
              </span>
              {node.text && <span class="hint">{capital(node.text)}</span>}
            </div>
            {node.state !== "none" && <Badge tone={TONES[node.state] ?? "busy"} word={capital(node.state)} />}
          </li>
        ))}
      </ul>
      {!onlyNews && (
        <p class="hint">
          {feed ? "New releases come from " : "To be notified of new releases and security fixes, "}
          <a href={href("settings", "releases")}>{feed ? "the feed" : "follow a feed"}</a>.
        </p>
      )}
      {open && <UpgradeDialog onClose={() => setOpen(false)} />}
    </Card>
  );
}
