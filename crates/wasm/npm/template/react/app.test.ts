import { TestApp } from "everview/testing";
import { expect, onTestFinished, test } from "vitest";
import type journal from "./app.ts";

/** Starts a node with the application and one draft. */
async function openWithDraft() {
  const app = await TestApp.open<typeof journal>("app.ts");
  onTestFinished(() => app.close());
  await app.as("author").send("Draft", "post-1", { title: "Hello", body: "A first post." });
  return app;
}

test("a post is public only while it is published", async () => {
  const app = await openWithDraft();
  expect(await app.rows("published")).toEqual([]);

  await app.as("author").send("Publish", "post-1");
  expect(await app.as("other").rows("published")).toMatchObject([{ title: "Hello", author: "author" }]);

  await app.as("author").send("Withdraw", "post-1");
  expect(await app.rows("published")).toEqual([]);
});

test("a draft belongs to its author", async () => {
  const app = await openWithDraft();

  expect(await app.as("author").rows("posts")).toHaveLength(1);
  expect(await app.as("other").rows("posts")).toEqual([]);
  await expect(app.as("other").send("Publish", "post-1")).rejects.toMatchObject({ code: "not-allowed" });
});
