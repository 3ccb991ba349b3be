import { href } from "../../lib/route.ts";
import { Page, Tabs } from "../../ui/index.ts";
import { ReleaseSettings } from "../releases/Releases.tsx";
import { Alerts } from "./Alerts.tsx";
import { Devices } from "./Devices.tsx";
import { Encryption } from "./Encryption.tsx";
import { Https } from "./Https.tsx";
import { Images } from "./Images.tsx";
import "./settings.css";
import { TimeZone } from "./TimeZone.tsx";
import { Trash } from "./Trash.tsx";

const PARTS = [
  { key: "devices", text: "Devices", Part: Devices },
  { key: "https", text: "HTTPS", Part: Https },
  { key: "alerts", text: "Alerts", Part: Alerts },
  { key: "encryption", text: "Encryption", Part: Encryption },
  { key: "images", text: "Images", Part: Images },
  { key: "releases", text: "Releases", Part: ReleaseSettings },
  { key: "time-zone", text: "Time zone", Part: TimeZone },
  { key: "trash", text: "Trash", Part: Trash },
] as const;

export function Settings({ route: [first] }: { route: string[] }) {
  const shown = PARTS.find(({ key }) => key === first) ?? PARTS[0];
  return (
    <Page title="Settings">
      <Tabs label="Settings" tabs={PARTS.map(({ key, text }) => ({ text, href: href("settings", key), current: key === shown.key }))} />
      <shown.Part />
    </Page>
  );
}
