import { Everview } from "everview";
import { expect, onTestFinished, test } from "vitest";
import app from "./app.ts";

/** Opens the application with one task. Without `keep`, its log is in memory. */
async function openWithTask() {
  const db = await Everview.open({ app, local: true });
  onTestFinished(() => db.close());
  await db.send("Add", "task-1", { title: "Water the plants" });
  return db;
}

test("a task counts as done once it is marked", async () => {
  const db = await openWithTask();

  await db.send("Mark", "task-1", { isDone: true });

  expect(await db.query({ view: "progress" })).toEqual([{ total: 1, done: 1 }]);
});

test("a deleted task cannot be renamed, and undo brings it back", async () => {
  const db = await openWithTask();

  await db.send("Delete", "task-1");
  await expect(db.send("Rename", "task-1", { title: "Too late" })).rejects.toThrow("This task was deleted.");
  await db.undo();

  expect(await db.query({ view: "tasks" })).toMatchObject([{ title: "Water the plants" }]);
});
