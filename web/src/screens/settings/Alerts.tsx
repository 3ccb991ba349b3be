import { path, request, toError } from "../../api/client.ts";
import type { Answer } from "../../api/schema.ts";
import { ago, list } from "../../lib/format.ts";
import { useGet, useNow, useTick } from "../../store/hooks.ts";
import { usePool } from "../../store/live.ts";
import { useMay } from "../../store/session.ts";
import {
  Badge,
  Button,
  Card,
  Checkbox,
  Choices,
  Empty,
  ErrorNote,
  FormDialog,
  Loading,
  Note,
  Prose,
  TextField,
  toast,
} from "../../ui/index.ts";
import { AllowRented } from "../shared/AllowRented.tsx";
import { useForm } from "../shared/hooks.ts";
import { checkedName, freeName } from "../shared/names.ts";
import { Opens } from "../shared/Opens.tsx";
import { audienceOf, channelOf, EMPTY_CHANNEL, hasLogin } from "./channel.ts";

type Channel = Channels["alerts"][number];

type Channels = Answer<"alerts">;

const TYPES = [
  { value: "ntfy", title: "ntfy", text: "On your phone" },
  { value: "mail", title: "Email" },
  { value: "webhook", title: "Webhook", text: "For chat services" },
];

function MailFields({ bind }: Pick<ReturnType<typeof useForm<typeof EMPTY_CHANNEL>>, "bind">) {
  return (
    <>
      <TextField label="Send to" type="email" required {...bind("to")} />
      <TextField
        label="Mail server"
        required
        placeholder="smtp.example.org"
        hint="The default port is 587. To use another, add it after the name, for example :465."
        {...bind("server")}
      />
      <div class="fields">
        <TextField label="Username" {...bind("user")} />
        <TextField label="Password" type="password" {...bind("password")} />
      </div>
    </>
  );
}

function Add({ known, onDone, onClose }: { known: Channels; onDone: () => void; onClose: () => void }) {
  const { form, set, bind } = useForm(EMPTY_CHANNEL);
  const suggested = freeName(form.type, known.alerts);
  const add = () =>
    request("PUT", path`/v1/alerts/${checkedName(form.name.trim() || suggested)}`, {
      ...audienceOf(form),
      channel: channelOf(form),
    }).then(onDone);
  return (
    <FormDialog title="Add an alert channel" action="Add the channel" onClose={onClose} onSubmit={add}>
      <Choices label="Type" value={form.type} options={TYPES} onChange={set("type")} />
      {form.type === "mail" ? (
        <MailFields bind={bind} />
      ) : (
        <>
          <TextField
            label="Address"
            type="url"
            required
            placeholder={form.type === "ntfy" ? "https://ntfy.example.org/TOPIC" : "https://chat.example.org/hooks/KEY"}
            {...bind("url")}
          />
          <TextField label="Token" type="password" hint="Only needed if the server requires one." {...bind("token")} />
        </>
      )}
      <p class="hint">
        {form.type === "mail" && !form.allowRented
          ? "The mail password is stored only on your own machines."
          : "These credentials are shared with every machine, so that any machine can alert you when another fails."}{" "}
        Use credentials that can only send messages.
      </p>
      {hasLogin(form) && <AllowRented what="the mail password" checked={form.allowRented} onChange={set("allowRented")} />}
      {!hasLogin(form) && known.untrusted.length > 0 && (
        <Checkbox
          label={`Do not share with ${list(known.untrusted)}`}
          hint="You will not be alerted if all the other machines are down."
          checked={form.private}
          onChange={set("private")}
        />
      )}
      <details>
        <summary>More options</summary>
        <div class="stack">
          <TextField label="Channel name" placeholder={suggested} {...bind("name")} />
          {form.type === "mail" && <TextField label="Sender" {...bind("from")} />}
          <TextField
            label="Minutes before an offline machine is reported"
            type="number"
            required
            min={1}
            max={10080}
            {...bind("minutes")}
          />
          <TextField
            label="Server certificate"
            rows={3}
            hint="Only needed for a self-signed or private certificate. Use PEM format."
            {...bind("ca")}
          />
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
      message: `${toError(thrown).message.replace(/\.$/, "")}. If the address or credentials are wrong, remove the channel and add it again.`,
    });
  const test = () =>
    request("POST", path`/v1/alerts/${name}/test`, {})
      .then(() => toast(`The server for ${name} accepted the test message.`), failed)
      .finally(onChange);
  const remove = (close: () => void) => (
    <FormDialog
      title={`Remove the channel ${name}`}
      action="Remove"
      danger
      onClose={close}
      onSubmit={() => request("DELETE", path`/v1/alerts/${name}`).then(onChange)}
    >
      <p>
        The channel’s address and credentials will be deleted from the pool.
        {only && " This is your only channel, so you will no longer receive alerts."}
      </p>
    </FormDialog>
  );
  return (
    <li>
      <div>
        <strong>{name}</strong>
        <span class="hint">{where ?? "Private: not shared with this machine"}</span>
        {last?.error && (
          <span class="hint bad toned">
            <Prose text={`From ${last.node}: ${last.error}`} />
          </span>
        )}
      </div>
      {last?.unix_ms ? (
        <Badge tone={last.error ? "bad" : "good"} word={`${last.error ? "Failed" : "Sent"} ${ago(last.unix_ms, now)}`} />
      ) : (
        <Badge tone="quiet" word="Not used yet" />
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
    <Card title="Alert channels" actions={useMay().operate && add}>
      <ErrorNote error={error} />
      {!data && !error && <Loading />}
      {data?.alerts.length === 0 && (
        <Empty icon="bell" title="No alerts are set up">
          Add a channel to get notified about offline machines, failing disks, outdated replicas and failed backups.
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
          Active alert: {text}
        </Note>
      ))}
    </Card>
  );
}
