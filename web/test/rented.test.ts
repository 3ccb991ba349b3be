import assert from "node:assert/strict";
import { test } from "node:test";
import { DEFAULT_VM_FORM, demand } from "../src/screens/new/form.ts";
import { DEFAULT_IMPORT_FORM, formOf, optionsOf } from "../src/screens/new/importForm.ts";
import { DEFAULT_APP_FORM, type Recipe, upCommand } from "../src/screens/new/recipes.ts";
import { audienceOf, EMPTY_CHANNEL } from "../src/screens/settings/channel.ts";

const allows = (body: object) => JSON.stringify(body).includes('"allow_rented":true');

test("a new VM or app may use a rented machine only if the box is ticked", () => {
  assert.ok(!allows(demand(DEFAULT_VM_FORM, false)));
  assert.ok(allows(demand({ ...DEFAULT_VM_FORM, allowRented: true }, false)));
  assert.ok(!allows(demand({ ...DEFAULT_VM_FORM, allowRented: true, private: true }, false)));

  const recipe = { name: "website", compose: false } as Recipe;
  assert.ok(!allows(upCommand(recipe, { ...DEFAULT_APP_FORM, name: "shop" })));
  assert.ok(allows(upCommand(recipe, { ...DEFAULT_APP_FORM, name: "shop", allowRented: true })));
});

test("an import keeps the consent when it is tried again", () => {
  for (const allowRented of [false, true]) {
    const query = optionsOf({ ...DEFAULT_IMPORT_FORM, allowRented }, false);
    assert.equal(query.includes("allow_rented=true"), allowRented);
    assert.equal(formOf({ name: "payroll", query }).allowRented, allowRented);
  }
});

test("a mail password is private by default, and other channels are shared", () => {
  const mail = { ...EMPTY_CHANNEL, type: "mail", user: "anna" };
  assert.deepEqual(audienceOf(mail), { private: true, allow_rented: undefined });
  assert.deepEqual(audienceOf({ ...mail, allowRented: true }), { private: false, allow_rented: true });
  assert.deepEqual(audienceOf({ ...EMPTY_CHANNEL, allowRented: true }), { private: false });
});
