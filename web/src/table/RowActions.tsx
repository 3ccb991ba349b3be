// A row's buttons and menu, and the dialogs that they open.
import type { ComponentChildren } from "preact";
import { Button, LinkButton } from "../ui/index.ts";
import { Menu, type MenuItem } from "../ui/Menu.tsx";

export interface RowAction extends MenuItem {
  /** Shows the action as a button instead of in the row's menu. This is its name for screen readers, such as "Remove laptop". */
  button?: string;
  /** Hides the button's text. */
  iconOnly?: boolean;
  dialog?: (close: () => void) => ComponentChildren;
}

/** A row's actions, with the false conditions of those that are left out. */
export type RowEntries = (RowAction | false | undefined)[];

export const offered = (entries: RowEntries): RowAction[] => entries.filter((entry) => entry !== false && entry !== undefined);

function ActionButton({ text, icon, href, onSelect, button, iconOnly }: RowAction) {
  const appearance = { small: true, kind: iconOnly ? "quiet" : "plain", icon, label: button, children: !iconOnly && text } as const;
  return href === undefined ? <Button {...appearance} onClick={onSelect} /> : <LinkButton {...appearance} href={href} />;
}

export function RowActions({ name, entries, onOpen }: { name: string; entries: RowEntries; onOpen: (action: RowAction) => void }) {
  const actions = offered(entries).map((action) => (action.dialog ? { ...action, onSelect: () => onOpen(action) } : action));
  const inMenu = actions.filter(({ button }) => button === undefined);

  return (
    <div>
      {actions.map((action) => action.button !== undefined && <ActionButton key={action.text} {...action} />)}
      <Menu label={`Actions for ${name}`} groups={[inMenu.filter(({ danger }) => !danger), inMenu.filter(({ danger }) => danger)]} />
    </div>
  );
}
