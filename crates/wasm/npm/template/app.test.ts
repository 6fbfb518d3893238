import { Everview } from "everview";
import { expect, onTestFinished, test } from "vitest";
import app from "./app.ts";

// With `post`, a command needs no node: the rules decide here, and its events show in the views.
// A rule that throws leaves the decision to `post`, so check the rows too.
const locally = { post: async () => {} };

async function open() {
  const db = await Everview.open({ app });
  onTestFinished(() => db.close());
  return db;
}

test("a task is finished only once", async () => {
  const db = await open();
  await db.send("Add", "task-1", { title: "Write a rule" }, locally);
  await db.send("Finish", "task-1", {}, locally);

  expect(await db.query({ view: "tasks" })).toMatchObject([{ title: "Write a rule", is_done: true }]);
  await expect(db.send("Finish", "task-1", {}, locally)).rejects.toThrow("the task is not open");
});

test("a task needs a title", async () => {
  const db = await open();

  await expect(db.send("Add", "task-1", { title: " " }, locally)).rejects.toThrow("the title is empty");
});
