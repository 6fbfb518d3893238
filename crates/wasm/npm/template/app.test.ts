import { TestApp } from "everview/testing";
import { expect, onTestFinished, test } from "vitest";
import type tasks from "./app.ts";

/** Starts a node with the application and an empty log. */
async function open() {
  const app = await TestApp.open<typeof tasks>("app.ts");
  onTestFinished(() => app.close());
  return app;
}

test("a task is finished only once", async () => {
  const app = await open();
  await app.given({ type: "TaskAdded", stream: "task-1", data: { title: "Write a rule" } });

  await app.as("tester").send("Finish", "task-1");

  expect(await app.rows("tasks")).toMatchObject([{ title: "Write a rule", is_done: true }]);
  await expect(app.as("tester").send("Finish", "task-1")).rejects.toThrow("the task is not open");
});

test("a task needs a title", async () => {
  const app = await open();

  await expect(app.as("tester").send("Add", "task-1", { title: " " })).rejects.toThrow("the title is empty");
});
