import { useState } from "preact/hooks";
import type { Vm } from "../../api/schema.ts";
import { readTags, TAGS_HINT } from "../../lib/tags.ts";
import { FormDialog, TextField } from "../../ui/index.ts";
import { Opens } from "../shared/Opens.tsx";
import { TagList } from "../shared/TagList.tsx";
import { change } from "./Changes.tsx";
import type { VmDialog } from "./Power.tsx";

function EditTags({ vm, onClose }: VmDialog) {
  const [text, setText] = useState(vm.tags?.join(", ") ?? "");
  return (
    <FormDialog title={`Tag ${vm.name}`} action="Save" onClose={onClose} onSubmit={() => change(vm, { tags: readTags(text) })}>
      <TextField label="Tags" placeholder="shop, production" hint={TAGS_HINT} value={text} onInput={setText} />
    </FormDialog>
  );
}

export function Tags({ vm, may }: { vm: Vm; may: boolean }) {
  return (
    <div class="row">
      <TagList tags={vm.tags} />
      {may && (
        <Opens small disabled={Boolean(vm.task)} dialog={(close) => <EditTags vm={vm} onClose={close} />}>
          {vm.tags?.length ? "Edit tags" : "Add tags"}
        </Opens>
      )}
    </div>
  );
}
