// A menu button, as in the WAI-ARIA Authoring Practices.
import { Fragment } from "preact";
import { useId, useLayoutEffect, useRef, useState } from "preact/hooks";
import { toError } from "../api/client.ts";
import { Icon, type IconName } from "./Icon.tsx";
import { toast } from "./Toasts.tsx";
import { itemAfterKey, menuPosition } from "./menu-rules.ts";

export interface MenuItem {
  text: string;
  icon?: IconName;
  danger?: boolean;
  /** A disabled item still takes the focus, so that a screen reader can announce it. */
  disabled?: boolean;
  /** Makes the item a link. */
  href?: string;
  /** If this returns a promise, the menu's button is busy until it settles. A rejection is shown in a toast. */
  onSelect?: () => unknown;
}

/** An item, or the false condition of one that is left out. */
export type MenuEntry = MenuItem | false | undefined;

interface MenuProps {
  /** The button's name for screen readers, such as "Actions for web". It must contain `text`. */
  label: string;
  /** Without a text, the button is a small icon, which suits a table's row. */
  text?: string;
  /** A line separates the groups. A menu without any item is not rendered. */
  groups: MenuEntry[][];
}

export function Menu({ label, text, groups }: MenuProps) {
  const [openAt, setOpenAt] = useState<"first" | "last">();
  const [busy, setBusy] = useState(false);
  const button = useRef<HTMLButtonElement>(null);
  const id = useId();
  const shown = groups.map((group) => group.filter((entry) => entry !== false && entry !== undefined)).filter((group) => group.length > 0);
  if (shown.length === 0) return null;

  // The button takes the focus before the item acts, because a dialog returns the focus to the element that had it.
  const close = (chosen?: MenuItem) => {
    button.current?.focus({ preventScroll: true });
    setOpenAt(undefined);
    const result = chosen?.onSelect?.();
    if (!(result instanceof Promise)) return;
    setBusy(true);
    result.catch((thrown: unknown) => toast(toError(thrown))).finally(() => setBusy(false));
  };
  const openByArrow = (event: KeyboardEvent) => {
    if (event.key !== "ArrowDown" && event.key !== "ArrowUp") return;
    event.preventDefault();
    setOpenAt(event.key === "ArrowDown" ? "first" : "last");
  };

  return (
    <>
      <button
        ref={button}
        type="button"
        class={text ? "button plain" : "button quiet small"}
        aria-label={label}
        aria-haspopup="menu"
        aria-expanded={openAt !== undefined}
        aria-controls={openAt && id}
        onClick={() => (openAt ? close() : setOpenAt("first"))}
        onKeyDown={openByArrow}
      >
        {text}
        {busy ? <span class="spinner" /> : <Icon name={text ? "down" : "more"} />}
      </button>
      {openAt && button.current && <Popup id={id} label={label} button={button.current} groups={shown} openAt={openAt} onClose={close} />}
    </>
  );
}

interface PopupProps {
  id: string;
  label: string;
  button: HTMLElement;
  groups: MenuItem[][];
  openAt: "first" | "last";
  onClose: (chosen?: MenuItem) => void;
}

const itemsOf = (menu: HTMLElement | null) => [...(menu?.querySelectorAll<HTMLElement>("[role=menuitem]") ?? [])];

/** Keeps the menu next to its button. It is a popover, which is drawn in the top layer, so that no scrolling ancestor clips it. */
function useAnchor(button: HTMLElement) {
  const element = useRef<HTMLDivElement>(null);
  const position = () => {
    const menu = element.current;
    if (!menu) return;
    const size = { width: menu.offsetWidth, height: menu.scrollHeight + menu.offsetHeight - menu.clientHeight };
    const view = { width: document.documentElement.clientWidth, height: innerHeight };
    const { left, top, maxHeight } = menuPosition(button.getBoundingClientRect(), size, view);
    Object.assign(menu.style, { left: `${left}px`, top: `${top}px`, maxHeight: `${maxHeight}px` });
  };

  useLayoutEffect(() => {
    // Browsers from before 2024 have no popovers. The menu's fixed position is nearly as good there.
    if ("showPopover" in HTMLElement.prototype) element.current?.showPopover();
    addEventListener("scroll", position, true);
    addEventListener("resize", position);
    return () => {
      removeEventListener("scroll", position, true);
      removeEventListener("resize", position);
    };
  }, []);
  useLayoutEffect(position);
  return element;
}

function Popup({ id, label, button, groups, openAt, onClose }: PopupProps) {
  const element = useAnchor(button);

  useLayoutEffect(() => {
    const closeIfOutside = ({ target }: Event) => {
      if (target instanceof Node && !element.current?.contains(target) && !button.contains(target)) onClose();
    };
    addEventListener("pointerdown", closeIfOutside);
    return () => removeEventListener("pointerdown", closeIfOutside);
  }, []);

  // This runs after every render, because a change in the pool can remove the item that has the focus.
  useLayoutEffect(() => {
    const items = itemsOf(element.current);
    if (!element.current?.contains(document.activeElement)) items.at(openAt === "first" ? 0 : -1)?.focus();
  });

  const onKeyDown = (event: KeyboardEvent) => {
    if (event.ctrlKey || event.metaKey || event.altKey) return;
    if (event.key === "Tab") {
      onClose();
      return;
    }

    const items = itemsOf(element.current);
    const at = items.findIndex((item) => item === document.activeElement);
    const texts = groups.flat().map((item) => item.text);
    const next = itemAfterKey(texts, at, event.key);
    if (event.key === "Escape") onClose();
    else if (event.key === " ") items[at]?.click();
    else if (next !== undefined) items[next]?.focus();
    else return;
    event.preventDefault();
    event.stopPropagation();
  };

  return (
    <div ref={element} id={id} class="menu" popover="manual" role="menu" aria-label={label} onKeyDown={onKeyDown}>
      {groups.map((group, index) => (
        <Fragment key={index}>
          {index > 0 && <hr />}
          {group.map((item) => (
            <Item key={item.text} item={item} onChoose={() => onClose(item)} />
          ))}
        </Fragment>
      ))}
    </div>
  );
}

function Item({ item, onChoose }: { item: MenuItem; onChoose: () => void }) {
  const shared = {
    role: "menuitem",
    tabIndex: -1,
    class: item.danger ? "bad" : undefined,
    "aria-disabled": item.disabled,
    onClick: item.disabled ? undefined : onChoose,
  } as const;
  const content = [item.icon && <Icon name={item.icon} />, item.text];
  return item.href === undefined || item.disabled ? (
    <button type="button" {...shared}>
      {content}
    </button>
  ) : (
    <a href={item.href} {...shared}>
      {content}
    </a>
  );
}
