import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { toError } from "../api/client.ts";
import { Icon, type IconName } from "./Icon.tsx";
import { toast } from "./Toasts.tsx";

interface Appearance {
  kind?: "primary" | "plain" | "quiet" | "danger";
  small?: boolean;
  icon?: IconName;
  /** For screen readers, if the text alone does not say what the button does. */
  label?: string;
  children?: ComponentChildren;
}

interface ButtonProps extends Appearance {
  /** If this returns a promise, the button is busy until it settles. A rejection is shown in a toast. */
  onClick?: () => unknown;
  submit?: boolean;
  busy?: boolean;
  disabled?: boolean;
}

const classes = ({ kind = "plain", small }: Appearance) => `button ${kind}${small ? " small" : ""}`;

export function Button(props: ButtonProps) {
  const [working, setWorking] = useState(false);
  const busy = working || props.busy === true;
  const click = (event: Event) => {
    // A busy button is not `disabled`, because it would then lose the keyboard focus.
    if (busy) {
      event.preventDefault();
      return;
    }
    const result = props.onClick?.();
    if (!(result instanceof Promise)) return;
    setWorking(true);
    result.catch((thrown: unknown) => toast(toError(thrown))).finally(() => setWorking(false));
  };
  return (
    <button
      type={props.submit ? "submit" : "button"}
      class={classes(props)}
      disabled={props.disabled}
      aria-disabled={busy || undefined}
      aria-label={props.label}
      onClick={click}
    >
      {busy ? <span class="spinner" /> : props.icon && <Icon name={props.icon} />}
      {props.children}
    </button>
  );
}

export function LinkButton(props: Appearance & { href: string }) {
  return (
    <a class={classes(props)} href={props.href} aria-label={props.label}>
      {props.icon && <Icon name={props.icon} />}
      {props.children}
    </a>
  );
}
