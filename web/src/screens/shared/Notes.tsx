import { useState } from "preact/hooks";
import { request } from "../../api/client.ts";
import type { Answer } from "../../api/schema.ts";
import { useGet, useTick } from "../../store/hooks.ts";
import { usePool } from "../../store/live.ts";
import { useMay } from "../../store/session.ts";
import { Card, FormDialog, TextField } from "../../ui/index.ts";
import { Opens } from "./Opens.tsx";

export interface LoadedNotes {
  /** Undefined until the notes have been loaded. */
  text: string | undefined;
  save: (text: string) => Promise<void>;
}

interface Props {
  name: string;
  notes: LoadedNotes;
}

/** The notes on a VM or a machine. They can be read and edited even while the machine is down. */
export function useNotes(url: string): LoadedNotes {
  const { data, reload } = useGet<Answer<"vm_notes">>(url, [usePool().seen.history, useTick(30_000)]);
  return { text: data?.notes, save: (text) => request("PUT", url, { notes: text.trimEnd() }).then(reload) };
}

export function EditNotes({ name, notes, onClose }: Props & { onClose: () => void }) {
  const [text, setText] = useState(notes.text ?? "");
  return (
    <FormDialog title={`Notes on ${name}`} action="Save" wide onClose={onClose} onSubmit={() => notes.save(text)}>
      <TextField
        label="Notes"
        rows={8}
        hint="Anyone who can view this page can read these notes, so do not include passwords."
        value={text}
        onInput={setText}
      />
    </FormDialog>
  );
}

export function NotesCard({ name, notes }: Props) {
  const edit = (
    <Opens small dialog={(close) => <EditNotes name={name} notes={notes} onClose={close} />}>
      {notes.text ? "Edit notes" : "Add notes"}
    </Opens>
  );
  return (
    <Card title="Notes" actions={useMay().operate && edit}>
      {notes.text && <p class="notes">{notes.text}</p>}
    </Card>
  );
}

/** For a page without a menu, where the empty card is the way to add notes. */
export function Notes({ name, url }: { name: string; url: string }) {
  const notes = useNotes(url);
  const { operate } = useMay();
  return notes.text === undefined || (notes.text === "" && !operate) ? null : <NotesCard name={name} notes={notes} />;
}
