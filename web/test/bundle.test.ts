import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";
import { gzipSync } from "node:zlib";
import { firstPart, tar } from "../src/screens/new/bundle.ts";

test("tar extracts each file of a bundle", async () => {
  const files = { "a.ovf": "short", "Büro 1.vmdk": "x".repeat(512), [`${"long ".repeat(40)}.vmdk`]: "y".repeat(513), "empty.mf": "" };
  const bundle = tar(Object.entries(files).map(([name, text]) => ({ name, data: new Blob([text]) })));
  const input = Buffer.from(await bundle.arrayBuffer());

  for (const [name, text] of Object.entries(files)) assert.equal(execFileSync("tar", ["-xOf", "-", name], { input }).toString(), text);
});

test("the first part of an import is small, and does not include separate disk files", async () => {
  const large = (name: string) => new File([new ArrayBuffer(3 << 20)], name);
  assert.equal((await firstPart(large("shop.ova"), [])).size, 1 << 20);

  const input = Buffer.from(await (await firstPart(large('R&D "1".vhdx'), [large("data.vhdx")])).arrayBuffer());
  assert.match(
    execFileSync("tar", ["-xOf", "-"], { input }).toString(),
    /^<Envelope>.*"R&#38;D &#34;1&#34;.vhdx".*"data.vhdx".*<\/Envelope>$/,
  );
});

test("the first part has the descriptor, even if it follows the disks or the OVA is compressed", async () => {
  const descriptor = { name: "shop.OVF", data: new Blob(["<Envelope/>"]) };
  const disk = { name: `${"long ".repeat(40)}.vmdk`, data: new Blob([new ArrayBuffer((3 << 20) + 1)]) };
  const bytes = async (blob: Blob) => Buffer.from(await blob.arrayBuffer());
  const octal = await bytes(tar([disk, descriptor]));
  octal.write(`${disk.data.size.toString(8).padStart(11, "0")}\0`, 2 * 512 + 124);
  const compressed = gzipSync(await bytes(tar([descriptor, disk])));

  for (const archive of [await bytes(tar([disk, disk, descriptor])), octal, compressed]) {
    const part = await bytes(await firstPart(new File([new Uint8Array(archive)], "shop.ova"), []));
    assert.ok(part.length <= 1 << 20);
    assert.equal(part.toString("latin1", 0, 8) + part.toString("latin1", 512, 523), "shop.OVF<Envelope/>");
  }

  assert.equal((await firstPart(new File([new Uint8Array(compressed.subarray(0, 20))], "cut.ova.gz"), [])).size, 20);
});
