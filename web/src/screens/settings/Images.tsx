import { path, request } from "../../api/client.ts";
import type { Image } from "../../api/schema.ts";
import { bytes, count, list } from "../../lib/format.ts";
import { useMay, useSession } from "../../store/session.ts";
import type { RowEntries } from "../../table/RowActions.tsx";
import { type Column, Table } from "../../table/Table.tsx";
import type { Filter } from "../../table/view.ts";
import { Card, Empty, ErrorNote, FormDialog, Loading } from "../../ui/index.ts";
import { AddImage } from "../shared/AddImage.tsx";
import { isIso, useImages } from "../shared/images.ts";
import { Opens } from "../shared/Opens.tsx";

const nameOf = (image: Image) => image.name || image.sha256.slice(0, 12);
const kindOf = (image: Image) => (isIso(image) ? "Installer (ISO)" : "Disk");

function Remove({ image, onChange, onClose }: { image: Image; onChange: () => void; onClose: () => void }) {
  const { node } = useSession();
  const others = image.nodes.filter((other) => other !== node);
  return (
    <FormDialog
      title={`Remove ${nameOf(image)} from ${node}`}
      action="Remove"
      danger
      onClose={onClose}
      onSubmit={() => request("DELETE", path`/v1/images/${nameOf(image)}`).then(onChange)}
    >
      <p>
        This frees {bytes(image.size_bytes)}.{" "}
        {others.length > 0
          ? `The image is still available on ${list(others)}.`
          : "No other machine has this image, so you would have to add it again to create a VM from it."}
      </p>
    </FormDialog>
  );
}

const nameCell = (image: Image) => (
  <>
    {nameOf(image)}
    {image.damaged === true && <span class="hint toned bad">Damaged: add the same file again to repair it</span>}
  </>
);

const COLUMNS: Column<Image>[] = [
  { key: "name", title: "Name", sort: nameOf, cell: nameCell },
  { key: "type", title: "Type", sort: kindOf, cell: kindOf },
  { key: "size", title: "Size", sort: (image) => image.size_bytes, cell: (image) => bytes(image.size_bytes) },
  { key: "machines", title: "Machines", cell: (image) => list(image.nodes) },
  { key: "use", title: "Use", sort: (image) => image.used_by, cell: ({ used_by: vms }) => vms > 0 && `Used by ${count(vms, "VM")}` },
];

const FILTERS: Filter<Image>[] = [
  { key: "type", title: "type", values: (image) => [kindOf(image)] },
  { key: "machine", title: "machine", values: (image) => image.nodes },
];

const actions = (image: Image, onChange: () => void): RowEntries => [
  image.here &&
    image.used_by === 0 && {
      text: "Remove",
      icon: "trash",
      iconOnly: true,
      button: `Remove ${nameOf(image)}`,
      dialog: (close) => <Remove image={image} onChange={onChange} onClose={close} />,
    },
];

export function Images() {
  const { data, error, reload } = useImages();
  const { operate } = useMay();
  const images = data?.images ?? [];
  const add = (
    <Opens small icon="upload" dialog={(close) => <AddImage images={images} onAdded={reload} onClose={close} />}>
      Add a disk or an ISO
    </Opens>
  );
  return (
    <Card title="Images" actions={operate && add}>
      <ErrorNote error={error} />
      {!data && !error && <Loading />}
      {data && (
        <Table
          noun="image"
          rows={images}
          id={(image) => `${image.name}/${image.sha256}`}
          name={nameOf}
          text={(image) => [nameOf(image), kindOf(image), ...image.nodes].join(" ")}
          columns={COLUMNS}
          filters={FILTERS}
          actions={operate ? (image) => actions(image, reload) : undefined}
          empty={
            <Empty icon="disk" title="No images yet">
              VMs are created from images. Standard images are downloaded automatically when a new VM needs them.
            </Empty>
          }
        />
      )}
      {operate && images.some(({ here }) => !here) && (
        <p class="hint">
          To remove an image from another machine, run <code>ppn image rm NAME</code> on that machine.
        </p>
      )}
    </Card>
  );
}
