import { expect, test } from "vitest";

import { exercise } from "./exercise.js";

test("the package works", async () => {
  expect(await exercise()).toMatchObject({
    now: [{ subject: "o-1", cents: 1000 }],
    before: [{ subject: "o-0" }],
    views: 1,
  });
});
