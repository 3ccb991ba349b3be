import type { ComponentChildren } from "preact";
import { Icon, type IconName } from "./Icon.tsx";

interface Titled {
  title: string;
  actions?: ComponentChildren;
  children?: ComponentChildren;
}

/** A screen, including its only h1 heading. */
export function Page({
  title,
  badge,
  lead,
  back,
  actions,
  children,
}: Titled & { badge?: ComponentChildren; lead?: ComponentChildren; back?: [text: string, href: string] }) {
  return (
    <div class="page">
      <header class="page-head">
        <div>
          {back && (
            <a class="back" href={back[1]}>
              <Icon name="back" />
              {back[0]}
            </a>
          )}
          <div class="row">
            <h1>{title}</h1>
            {badge}
          </div>
          {lead && <p class="muted">{lead}</p>}
        </div>
        {actions && <div class="row">{actions}</div>}
      </header>
      {children}
    </div>
  );
}

/** A heading above cards. */
export function Section({ title, actions, children }: Titled) {
  return (
    <section class="section">
      <header>
        <h2>{title}</h2>
        {actions && <div class="row">{actions}</div>}
      </header>
      {children}
    </section>
  );
}

export function Card({ title, actions, children }: Partial<Titled>) {
  return (
    <section class="card stack">
      {title && (
        <header>
          <h2>{title}</h2>
          {actions && <div class="row">{actions}</div>}
        </header>
      )}
      {children}
    </section>
  );
}

export function Empty({ icon, title, actions, children }: Titled & { icon: IconName }) {
  return (
    <div class="empty">
      <span class="emblem">
        <Icon name={icon} />
      </span>
      <strong>{title}</strong>
      {children && <p class="muted">{children}</p>}
      {actions && <div class="row">{actions}</div>}
    </div>
  );
}

/** Names and values. A row without a value is left out. */
export function Facts({ rows }: { rows: [name: string, value: ComponentChildren][] }) {
  return (
    <dl class="facts">
      {rows
        .filter(([, value]) => value === 0 || Boolean(value))
        .map(([name, value]) => (
          <div key={name}>
            <dt>{name}</dt>
            <dd>{value}</dd>
          </div>
        ))}
    </dl>
  );
}

export function Loading({ text = "Loading" }: { text?: string }) {
  return (
    <p class="loading" role="status">
      <span class="spinner" />
      {text}
    </p>
  );
}
