// Shows which release feed the pool follows, and the result of the last check.
import { request } from "../../api/client.ts";
import type { Feed } from "../../api/schema.ts";
import { ago, dateTime } from "../../lib/format.ts";
import { useNow } from "../../store/hooks.ts";
import { useMay } from "../../store/session.ts";
import { Badge, Button, Card, Facts, FormDialog, Note, TextField } from "../../ui/index.ts";
import { useForm } from "../shared/hooks.ts";
import { Opens } from "../shared/Opens.tsx";
import { feedState, proposed } from "./feed.ts";

const URL = "/v1/upgrade/feed";

interface Props {
  feed: Feed | undefined;
  onChange: () => void;
}

function FollowDialog({ feed, onChange, onClose }: Props & { onClose: () => void }) {
  const { form, bind } = useForm(proposed(feed));
  const follow = () => request("POST", URL, { url: form.url.trim(), key: form.key.trim() }).then(onChange);
  return (
    <FormDialog title={feed ? "Change address or key" : "Follow a feed"} action="Follow" onSubmit={follow} onClose={onClose}>
      <TextField
        label="Address"
        required
        hint="You can find this address on the site where you downloaded PPN OS. It ends in feed.txt."
        {...bind("url")}
      />
      <TextField
        label="Public key"
        required
        rows={3}
        hint="Paste the line that begins with RW, or the whole minisign.pub file."
        {...bind("key")}
      />
      <Note tone="warn">
        A release has full control of your machines, so only use a key from a publisher you trust.
        {feed &&
          " If PPN suddenly rejects the feed, the server may have been compromised. Check with the publisher before you accept a new key from that server."}
      </Note>
    </FormDialog>
  );
}

function StopDialog({ onChange, onClose }: { onChange: () => void; onClose: () => void }) {
  return (
    <FormDialog
      title="Stop following the feed?"
      action="Stop following"
      onSubmit={() => request("DELETE", URL).then(onChange)}
      onClose={onClose}
    >
      <p>The pool will no longer check for new releases, including security fixes. Any upgrade you have already approved will continue.</p>
    </FormDialog>
  );
}

function Heard({ feed }: { feed: Feed }) {
  const now = useNow();
  const { checked_unix_ms: checked, expires_unix_ms: expires, error } = feed;
  return (
    <>
      {error && <Note tone="warn">There is a problem with the feed: {error.message}.</Note>}
      <Facts
        rows={[
          ["Address", <code>{feed.url}</code>],
          ["Public key", <code>{feed.key}</code>],
          ["Last check", `${ago(checked, now)}${checked && feed.node ? `, by ${feed.node}` : ""}`],
          ["Last valid response", error && ago(feed.heard_unix_ms, now)],
          ["Valid until", expires ? dateTime(expires) : ""],
        ]}
      />
    </>
  );
}

export function Following({ feed, onChange }: Props) {
  const { own, operate } = useMay();
  const follow = (close: () => void) => <FollowDialog feed={feed} onChange={onChange} onClose={close} />;
  const check = () => request("POST", "/v1/upgrade/check", {}).then(onChange);
  return (
    <Card
      title="Release feed"
      actions={
        feed && (
          <span role="status">
            <Badge {...feedState(feed)} />
          </span>
        )
      }
    >
      <p class="hint">
        {!feed && "The pool does not follow a release feed, so it does not check for updates. "}
        When you follow a feed, one machine checks daily for new PPN OS releases and downloads them. Nothing is installed without the
        owner’s approval.
      </p>
      {feed && <Heard feed={feed} />}
      <div class="row">
        {feed && operate && <Button onClick={check}>Check now</Button>}
        {own && (
          <Opens kind={feed ? "plain" : "primary"} dialog={follow}>
            {feed ? "Change address or key" : "Follow a feed"}
          </Opens>
        )}
        {feed && own && (
          <Opens kind="quiet" dialog={(close) => <StopDialog onChange={onChange} onClose={close} />}>
            Stop following
          </Opens>
        )}
      </div>
      {!own && <p class="hint">The release feed can only be changed from the owner’s device.</p>}
    </Card>
  );
}
