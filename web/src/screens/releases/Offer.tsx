// The release that the feed offers. Its notes and names are untrusted text, so they are not rendered with Prose.
import { request } from "../../api/client.ts";
import type { Feed, FeedRelease } from "../../api/schema.ts";
import { ago, bytes } from "../../lib/format.ts";
import { href } from "../../lib/route.ts";
import { useNow } from "../../store/hooks.ts";
import { usePool } from "../../store/live.ts";
import { useMay } from "../../store/session.ts";
import { Button, Card, Note, Progress } from "../../ui/index.ts";
import { isPinned } from "../shared/sealing.ts";
import "../shared/shared.css";
import { useSealing } from "../shared/useSealing.ts";
import { changesText, knownFirst, offerOf, sealedWarning, unwrapped } from "./feed.ts";
import "./releases.css";

function Changes({ release: { changes, compared_with: node } }: { release: FeedRelease }) {
  if (!changes?.length) return <p class="muted">{changesText(changes)}</p>;
  return (
    <details>
      <summary>{changesText(changes)}</summary>
      <div class="release-part" role="region" aria-label="Packages that change" tabIndex={0}>
        <table>
          <thead>
            <tr>
              <th>Package</th>
              <th>Now{node && `, on ${node}`}</th>
              <th>New</th>
            </tr>
          </thead>
          <tbody>
            {knownFirst(changes).map(({ name, from, to }) => (
              <tr key={name}>
                <th scope="row">{name}</th>
                <td class="muted">{from ?? "not installed"}</td>
                <td>{to ?? "removed"}</td>
              </tr>
            ))}
          </tbody>
        </table>
      </div>
    </details>
  );
}

function Approval({ release, onChange }: { release: FeedRelease; onChange: () => void }) {
  const { machines } = usePool();
  const { own } = useMay();
  const warning = sealedWarning(machines, useSealing(own).closed);
  // Send the hash of the release that is shown. The daemon refuses it if the feed now offers a different release.
  const approve = () => request("POST", "/v1/upgrade", { release: release.sha256, offered: true }).finally(onChange);
  if (!own) return <p class="hint">Nothing is installed until the owner approves the release from their device.</p>;
  return (
    <>
      {warning && <Note tone="warn">{warning}</Note>}
      <p class="hint">
        Nothing is installed until you approve. The machines then reboot one at a time. Any VM that cannot be moved is shut down and started
        again.{machines.some(isPinned) && " A release can read all sealed VMs."}
      </p>
      <div class="row">
        <Button kind="primary" onClick={approve}>
          Approve and upgrade
        </Button>
      </div>
    </>
  );
}

export function Offer({ feed, withdrawn, onChange }: { feed: Feed | undefined; withdrawn?: boolean; onChange: () => void }) {
  const release = offerOf(feed, withdrawn);
  const now = useNow();
  if (!feed || !release) return null;
  const done = feed.downloaded_bytes;
  const download = feed.error ? (
    <Note tone="warn">
      The release has not been downloaded yet because of <a href={href("settings", "releases")}>a problem with the feed</a>. The pool will
      retry automatically.
    </Note>
  ) : (
    <Progress
      label="Downloading"
      done={done}
      total={done && release.bytes}
      text={`${done ? `${bytes(done)} of ` : ""}${bytes(release.bytes)}`}
    />
  );
  return (
    <Card title={feed.state === "withdrawn" ? "Withdrawn release" : "A new release of PPN OS"}>
      <p class="muted">
        Version <bdi>{release.version}</bdi>, release {release.sha256.slice(0, 16)}. Its Debian packages were fetched{" "}
        {ago(release.packages_unix_ms, now)}.
      </p>
      {release.notes.trim() && (
        <div class="notes release-part" role="region" aria-label="What is new" tabIndex={0}>
          {unwrapped(release.notes)}
        </div>
      )}
      <Changes release={release} />
      {feed.state === "downloading" ? download : <Approval release={release} onChange={onChange} />}
    </Card>
  );
}
