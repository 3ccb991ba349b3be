import { path, request, toError } from "../../api/client";
import { ago, list } from "../../lib/format";
import { useGet, useNow, useTick } from "../../store/hooks";
import { usePool } from "../../store/live";
import { useMay } from "../../store/session";
import { Badge, Button, Card, Checkbox, Choices, Empty, ErrorNote, FormDialog, Loading, Note, Prose, TextField, toast } from "../../ui";
import { useForm } from "../shared/hooks";
import { checkedName, freeName } from "../shared/names";
import { Opens } from "../shared/Opens";
import { channelOf, EMPTY_CHANNEL } from "./channel";

interface Channel {
  name: string;
  private: boolean;
  where?: string;
  last_try?: { unix_ms: number; node: string; error: string };
  open?: { text: string }[];
}

interface Channels {
  alerts: Channel[];
  /** The machines that get no private channel. */
  untrusted: string[];
}

const TYPES = [
  { value: "ntfy", title: "ntfy", text: "On your phone" },
  { value: "mail", title: "Mail" },
  { value: "webhook", title: "Webhook", text: "For a chat" },
];

function Add({ known, onDone, onClose }: { known: Channels; onDone: () => void; onClose: () => void }) {
  const { form, set, bind } = useForm(EMPTY_CHANNEL);
  const suggested = freeName(form.type, known.alerts);
  const add = () =>
    request("PUT", path`/v1/alerts/${checkedName(form.name.trim() || suggested)}`, {
      private: form.private,
      channel: channelOf(form),
    }).then(onDone);
  return (
    <FormDialog title="Add a channel for alerts" action="Add the channel" onClose={onClose} onSubmit={add}>
      <Choices label="Kind" value={form.type} options={TYPES} onChange={set("type")} />
      {form.type === "mail" ? (
        <>
          <TextField label="Send to" type="email" required {...bind("to")} />
          <TextField
            label="Mail server"
            required
            placeholder="smtp.example.org"
            hint="Port 587, unless you add another, such as :465."
            {...bind("server")}
          />
          <div class="fields">
            <TextField label="User" {...bind("user")} />
            <TextField label="Password" type="password" {...bind("password")} />
          </div>
        </>
      ) : (
        <>
          <TextField
            label="Address"
            type="url"
            required
            placeholder={form.type === "ntfy" ? "https://ntfy.example.org/TOPIC" : "https://chat.example.org/hooks/KEY"}
            {...bind("url")}
          />
          <TextField label="Token" type="password" hint="Only if the server wants one." {...bind("token")} />
        </>
      )}
      <p class="hint">Every machine gets this secret, so that one can tell you when another dies. Use one that can do nothing but send.</p>
      {known.untrusted.length > 0 && (
        <Checkbox
          label={`Keep it from ${list(known.untrusted)}`}
          hint="If all other machines are off, nobody tells you."
          checked={form.private}
          onChange={set("private")}
        />
      )}
      <details>
        <summary>More options</summary>
        <div class="stack">
          <TextField label="Name of the channel" placeholder={suggested} {...bind("name")} />
          {form.type === "mail" && <TextField label="Sender" {...bind("from")} />}
          <TextField label="Minutes until a silent machine is told" type="number" required min={1} max={10080} {...bind("minutes")} />
          <TextField label="Certificate of the server" rows={3} hint="Only for a server with its own, in PEM." {...bind("ca")} />
        </div>
      </details>
    </FormDialog>
  );
}

function Row({ channel: { name, where, last_try: last }, only, onChange }: { channel: Channel; only: boolean; onChange: () => void }) {
  const now = useNow();
  const failed = (thrown: unknown) =>
    toast({
      code: "test",
      message: `${toError(thrown).message.replace(/\.$/, "")}. If the address or the secret is wrong, remove the channel and add it again.`,
    });
  const test = () =>
    request("POST", path`/v1/alerts/${name}/test`, {})
      .then(() => toast(`The server of ${name} has taken a test message.`), failed)
      .finally(onChange);
  const remove = (close: () => void) => (
    <FormDialog
      title={`Remove the channel ${name}`}
      action="Remove"
      danger
      onClose={close}
      onSubmit={() => request("DELETE", path`/v1/alerts/${name}`).then(onChange)}
    >
      <p>The pool forgets its address and its secret.{only && " It is the only one, so nobody is told when something fails."}</p>
    </FormDialog>
  );
  return (
    <li>
      <div>
        <strong>{name}</strong>
        <span class="hint">{where ?? "Private: this machine does not get it"}</span>
        {last?.error && (
          <span class="hint bad toned">
            <Prose text={`From ${last.node}: ${last.error}`} />
          </span>
        )}
      </div>
      {last?.unix_ms ? (
        <Badge tone={last.error ? "bad" : "good"} word={`${last.error ? "Failed" : "Sent"} ${ago(last.unix_ms, now)}`} />
      ) : (
        <Badge tone="quiet" word="Not tried yet" />
      )}
      {useMay().operate && (
        <div class="row">
          <Button small label={`Send a test to ${name}`} onClick={test}>
            Send a test
          </Button>
          <Opens small kind="quiet" icon="trash" label={`Remove ${name}`} dialog={remove} />
        </div>
      )}
    </li>
  );
}

export function Alerts() {
  const { data, error, reload } = useGet<Channels>("/v1/alerts", [usePool().seen.history, useTick(15_000)]);
  const channels = data?.alerts ?? [];
  const open = [...new Set(channels.flatMap((channel) => channel.open ?? []).map(({ text }) => text))];
  const add = data && (
    <Opens small icon="plus" dialog={(close) => <Add known={data} onDone={reload} onClose={close} />}>
      Add a channel
    </Opens>
  );
  return (
    <Card title="Channels for alerts" actions={useMay().operate && add}>
      <ErrorNote error={error} />
      {!data && !error && <Loading />}
      {data?.alerts.length === 0 && (
        <Empty icon="bell" title="Nobody is told when something fails">
          A channel tells you of a silent machine, a failing disk, an old copy or a failed backup.
        </Empty>
      )}
      {channels.length > 0 && (
        <ul class="rows">
          {channels.map((channel) => (
            <Row key={channel.name} channel={channel} only={channels.length === 1} onChange={reload} />
          ))}
        </ul>
      )}
      {open.map((text) => (
        <Note key={text} tone="warn">
          Told, and not over: {text}
        </Note>
      ))}
    </Card>
  );
}
