// The actions at the top of a VM's page: the main ones as buttons, and all others in one menu.
import type { ComponentChildren } from "preact";
import { useEffect, useState } from "preact/hooks";
import type { Vm } from "../../api/schema.ts";
import { displayName } from "../../lib/names.ts";
import { href } from "../../lib/route.ts";
import { hasReplica } from "../../lib/states.ts";
import { useMay } from "../../store/session.ts";
import { LinkButton, Menu, type MenuEntry } from "../../ui/index.ts";
import { ActionDialog } from "../app/Actions.tsx";
import { ImportDialog } from "../app/ImportFiles.tsx";
import { labelOf, partOf } from "../app/status.ts";
import type { App } from "../app/useApp.ts";
import { FailoverDialog } from "../machines/FailoverDialog.tsx";
import { isShare } from "../shared/apps.ts";
import { EditNotes, type LoadedNotes } from "../shared/Notes.tsx";
import { Opens } from "../shared/Opens.tsx";
import { Clone, Options, Remove, Rename, Resize } from "./Changes.tsx";
import { Move } from "./Move.tsx";
import { Power, type VmDialog } from "./Power.tsx";
import { TakeSnapshot } from "./Snapshots.tsx";
import { AttachUsb } from "./UsbDevices.tsx";
import { isOutOfReach } from "./words.ts";

interface Props {
  vm: Vm;
  /** Identifies the VM in a link. */
  vmKey: string;
  /** The word that follows it in the link. If that is the name of an action, the action's dialog opens. */
  section: string | undefined;
  app: App;
  notes: LoadedNotes;
  /** Whether the VM is sealed and this device may not open it. */
  closed: boolean;
}

interface Action {
  name: string;
  text: string;
  offered: boolean;
  disabled?: boolean;
  danger?: boolean;
  /** The tab that will show the result, as the end of its link. It is opened behind the dialog. */
  shownAt?: string[];
  dialog: (close: () => void) => ComponentChildren;
}

/** The sections for imports and scanners appear only once they have something in them. */
function appActions(vm: Vm, app: App): Action[] {
  const { status } = app;
  if (status === undefined) return [];

  return (["import", "scanner"] as const).flatMap((card) => {
    const Asks = card === "import" ? ImportDialog : ActionDialog;
    return partOf(status, card).actions.map((action) => ({
      name: `app ${action.name}`,
      text: labelOf(action),
      offered: true,
      shownAt: [],
      dialog: (close: () => void) => <Asks vm={vm} app={app} action={action} onClose={close} />,
    }));
  });
}

function useActions({ vm, app, notes, closed }: Props): Record<"app" | "keep" | "change" | "add" | "remove", Action[]> {
  const { operate, own } = useMay();
  const may = operate && !isOutOfReach(vm);
  const action = (name: string, text: string, Asks: (props: VmDialog) => ComponentChildren, more?: Partial<Action>): Action => ({
    name,
    text,
    offered: may,
    disabled: Boolean(vm.task),
    dialog: (close) => <Asks vm={vm} onClose={close} />,
    ...more,
  });
  const editNotes: Action = {
    name: "notes",
    text: notes.text ? "Edit notes" : "Add notes",
    offered: operate && notes.text !== undefined,
    shownAt: [],
    dialog: (close) => <EditNotes name={vm.name} notes={notes} onClose={close} />,
  };

  return {
    app: appActions(vm, app),
    keep: [action("snapshot", "Take snapshot", TakeSnapshot)],
    change: [
      action("resize", "Resize", Resize),
      action("move", "Move", Move),
      action("clone", "Clone", Clone),
      action("rename", "Rename", Rename),
      action("options", "Options", Options),
    ],
    add: [action("usb", "Attach a USB device", AttachUsb, { offered: may && own && !closed, shownAt: ["details"] }), editNotes],
    remove: [action("remove", "Remove", Remove, { offered: operate && vm.state !== "unknown", danger: true })],
  };
}

/** A dialog outlasts its menu item, because the action itself often makes the item unavailable. */
function useDialog(actions: Action[], { vmKey, section }: Props) {
  const [opening, setOpening] = useState<{ name: string }>();
  const close = () => setOpening((present) => (present === opening ? undefined : present));
  const open = ({ name, shownAt }: Action) => {
    if (shownAt) location.hash = href("vms", vmKey, ...shownAt);
    setOpening({ name });
  };

  // The action leaves the address, so that a reload or the Back button does not open its dialog again.
  useEffect(() => {
    const linked = actions.find(({ name }) => name === section);
    if (linked === undefined) return;
    location.replace(href("vms", vmKey, ...(linked.shownAt ?? [])));
    if (linked.offered && !linked.disabled) setOpening({ name: linked.name });
  }, [section]);

  // An app's actions are unknown while it restarts, and their dialogs must not come back afterwards.
  const current = actions.find(({ name }) => name === opening?.name);
  useEffect(() => {
    if (current === undefined) close();
  }, [current === undefined]);

  return { open, dialog: current?.dialog(close) };
}

/** Shared folders have no "Recover" button, which would be taken for the way to get a file back. Their Files tab does that. */
function MainActions({ vm }: { vm: Vm }) {
  return (
    <>
      {!isOutOfReach(vm) && <Power vm={vm} />}
      {vm.state === "lost" && hasReplica(vm) && (
        <Opens kind="primary" dialog={(close) => <FailoverDialog node={vm.node} onClose={close} />}>
          Fail over
        </Opens>
      )}
      {!isShare(vm) && (
        <LinkButton icon="undo" label={`Recover ${vm.name}`} href={href("recover", "vm", vm.id)}>
          Recover
        </LinkButton>
      )}
    </>
  );
}

export function Actions(props: Props) {
  const { vm, closed } = props;
  const { own } = useMay();
  const actions = useActions(props);
  const { open, dialog } = useDialog(Object.values(actions).flat(), props);

  const items = (group: Action[]): MenuEntry[] =>
    group.map((one) => one.offered && { text: one.text, disabled: one.disabled, danger: one.danger, onSelect: () => open(one) });
  const recover = [
    own && !closed && { text: "Recover files", href: href("recover", "file", vm.id) },
    isShare(vm) && { text: "Recover the whole VM", href: href("recover", "vm", vm.id) },
  ];
  const groups = [
    items(actions.app),
    [...items(actions.keep), ...recover],
    items(actions.change),
    items(actions.add),
    items(actions.remove),
  ];

  return (
    <>
      <div class="row vm-actions">
        <MainActions vm={vm} />
        <Menu text="More" label={`More actions for ${displayName(vm)}`} groups={groups} />
      </div>
      {dialog}
    </>
  );
}
