// The tabs of a VM's page, and the tab that each link to the page opens. Pure.
import type { Vm } from "../../api/schema.ts";
import { href } from "../../lib/route.ts";
import type { Tab } from "../../ui/Tabs.tsx";
import { isShare } from "../shared/apps.ts";

type TabName = "overview" | "console" | "protection" | "details";
type Kind = Pick<Vm, "app" | "app_url" | "from_iso" | "windows">;

/** `section` is the word that follows the VM's name in a link. Any word that names no other tab opens the overview. */
export function tabOf(vm: Kind, section: string | undefined, hasConsole: boolean): TabName {
  if (section === "console" || section === "screen") return hasConsole ? "console" : "overview";
  // An app's overview shows the address of the app, not those of its VM.
  if (section === "address") return vm.app ? "details" : "overview";
  return section === "protection" || section === "details" ? section : "overview";
}

/** `key` identifies the VM in a link. */
export function vmTabs(vm: Kind, key: string, current: TabName | "files", hasConsole: boolean): Tab[] {
  const tab = (name: typeof current, text: string, link: string) => ({ text, href: link, current: name === current });
  return [
    isShare(vm) && tab("files", "Files", href("folders", key)),
    tab("overview", isShare(vm) ? "Administration" : "Overview", href("vms", key)),
    hasConsole && tab("console", "Console", href("vms", key, vm.from_iso || vm.windows ? "screen" : "console")),
    tab("protection", "Protection", href("vms", key, "protection")),
    tab("details", "Details", href("vms", key, "details")),
  ].filter((shown) => shown !== false);
}
