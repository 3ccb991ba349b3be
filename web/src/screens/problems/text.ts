// The form of a problem's text. The tables are in texts/, and wording.ts applies them.
import type { Problem } from "../../api/schema.ts";

/**
 * In each string, "{name}" is the problem's subject, and any other "{word}" is one of its values. A part in [] is left out if a value in
 * it is missing. The values that quote the machine, such as `cause`, appear in the details automatically.
 */
export interface Text {
  title: string;
  /** One sentence: what it means for the owner, and what to do. */
  says: string;
  /** Opens the details. */
  more?: string;
  /** Introduce the problem's two steps in the details. A step that has become the button is not repeated there. */
  next?: string;
  other?: string;
  /** By default, the button is the next step. If that has no button or can lose data, the button opens the machine or the VM. */
  button?: "next" | "other" | "subject";
}

/** A problem matches if everything that is given is true of it. `next` and `other` are the actions of its steps. */
export interface Condition {
  severity?: Problem["severity"];
  subject?: Problem["subject"]["type"];
  next?: string;
  other?: string;
  has?: string;
  is?: [value: string, equals: string | number];
}

/** The first case that matches replaces parts of the text. */
export type Entry = Text & { cases?: (Partial<Text> & { when: Condition })[] };
export type Texts = Record<string, Entry>;
