import { useState } from "preact/hooks";
import type { Image } from "../../api/schema.ts";
import { bytes } from "../../lib/format.ts";
import { Button, Choices } from "../../ui/index.ts";
import { isIso } from "../shared/images.ts";
import { namedImages } from "../shared/names.ts";

export interface Offer {
  name: string;
  description: string;
}

const family = (offer: Offer) => offer.name.split("-")[0];

interface Props {
  images: readonly Image[];
  catalog: readonly Offer[];
  chosen: string;
  onChoose: (name: string) => void;
}

export function Systems({ images, catalog, chosen, onChoose }: Props) {
  const [all, setAll] = useState(false);
  const own = namedImages(images);
  const missing = catalog.filter((offer) => !own.some(({ name }) => name === offer.name));
  // The catalog has the newest release of each system first.
  const offers = missing.filter(
    (offer) => all || offer.name === chosen || catalog.find((other) => family(other) === family(offer)) === offer,
  );
  const ofPool = own.map((image) => ({
    value: image.name,
    title: image.name,
    text: `${isIso(image) ? "Installer" : "Disk"}, ${bytes(image.size_bytes)}`,
  }));
  const ofCatalog = offers.map(({ name, description }) => {
    const [title = name, text] = (description || name).split(/[;,] | (?=for )/);
    return { value: name, title, text };
  });
  return (
    <div class="stack systems">
      {ofPool.length > 0 && <Choices label="In your pool" value={chosen} options={ofPool} onChange={onChoose} />}
      {ofCatalog.length > 0 && <Choices label="Available to download" value={chosen} options={ofCatalog} onChange={onChoose} />}
      {offers.length < missing.length && (
        <div>
          <Button small kind="quiet" icon="plus" onClick={() => setAll(true)}>
            Show other releases
          </Button>
        </div>
      )}
    </div>
  );
}
