import { Icon, type IconName } from "../../ui/index.ts";

export interface Option {
  href: string;
  title: string;
  text?: string;
  icon: IconName;
}

/** The answers to one question, each of which is a link to the next screen. */
export function Options({ label, options }: { label: string; options: readonly Option[] }) {
  return (
    <ul class="options" aria-label={label}>
      {options.map(({ href, title, text, icon }) => (
        <li key={title + href}>
          <a class="card" href={href}>
            <span class="emblem">
              <Icon name={icon} />
            </span>
            <span>
              <strong>{title}</strong> {text && <span class="hint">{text}</span>}
            </span>
            <Icon name="next" />
          </a>
        </li>
      ))}
    </ul>
  );
}
