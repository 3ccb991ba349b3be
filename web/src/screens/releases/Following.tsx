// Which feed the pool follows, and what it last heard from it.
import { request } from "../../api/client";
import type { Feed } from "../../api/types";
import { ago, dateTime } from "../../lib/format";
import { useNow } from "../../store/hooks";
import { useMay } from "../../store/session";
import { Badge, Button, Card, Facts, FormDialog, Note, TextField } from "../../ui";
import { useForm } from "../shared/hooks";
import { Opens } from "../shared/Opens";
import { feedState, proposed } from "./feed";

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
      <TextField label="Address" required hint="The page from which you got PPN OS names it. It ends with feed.txt." {...bind("url")} />
      <TextField
        label="Public key"
        required
        rows={3}
        hint="The line that begins with RW, or all of the file minisign.pub."
        {...bind("key")}
      />
      <Note tone="warn">
        A release can do anything on your machines, so take the key only from a publisher whom you trust.
        {feed &&
          " If the feed is suddenly refused, its server may be in other hands. Ask the publisher before you take a new key from there."}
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
      <p>The pool then hears of no new releases, also not of security fixes. An upgrade that you have approved goes on.</p>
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
          ["Last valid answer", error && ago(feed.heard_unix_ms, now)],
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
      title="Feed of releases"
      actions={
        feed && (
          <span role="status">
            <Badge {...feedState(feed)} />
          </span>
        )
      }
    >
      <p class="hint">
        {!feed && "The pool follows no feed, and asks nobody for releases. "}
        With a feed, one machine checks daily for a new release of PPN OS, and downloads it. Nothing is installed until the owner approves.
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
      {!own && <p class="hint">The owner chooses the feed, on the owner’s device.</p>}
    </Card>
  );
}
