// The events, views and rules of a task list. They all run in the page.

import { defineApp, projection } from "everview/app";
import * as v from "valibot";

export interface Task {
  title: string;
  isDone: boolean;
  addedAt: Date;
}

type TaskEvent =
  | { type: "TaskAdded"; time: string; data: { title: string } }
  | { type: "TaskRenamed"; data: { title: string } }
  | { type: "TaskMarked"; data: { isDone: boolean } }
  | { type: "TaskDeleted" };

/** An ordinary reducer. Its results are the rows of the view `tasks`, and `null` is no row. */
function evolve(task: Task | null, event: TaskEvent): Task | null {
  switch (event.type) {
    case "TaskAdded":
      return { title: event.data.title, isDone: false, addedAt: new Date(event.time) };
    case "TaskRenamed":
    case "TaskMarked":
      return task && { ...task, ...event.data };
    case "TaskDeleted":
      return null;
    default:
      return task;
  }
}

const GONE = { rejected: "This task was deleted." };

export default defineApp({
  strict: true, // the compiler also checks the names of events
  views: {
    tasks: projection({ key: (event) => event.subject, evolve, columns: ["isDone", "addedAt"] }),
    progress: { sql: "SELECT COUNT(*) AS total, COUNT(*) FILTER (WHERE isDone) AS done FROM tasks" },
  },
  commands: {
    Add: v.object({ title: v.pipe(v.string(), v.trim(), v.nonEmpty("Give the task a title.")) }),
    Rename: v.object({ title: v.string() }),
    Mark: v.object({ isDone: v.boolean() }),
    Delete: v.object({}),
  },
  events: {
    TaskAdded: v.object({ title: v.string() }),
    TaskRenamed: v.object({ title: v.string() }),
    TaskMarked: v.object({ isDone: v.boolean() }),
    TaskDeleted: v.object({}),
  },
  deciders: [
    {
      source: "/tasks",
      initial: () => ({ exists: false }), // the state of a stream without events
      evolve: (_, event) => ({ exists: event.type !== "TaskDeleted" }),
      decide: {
        Add: ({ exists }, data) => (exists ? { rejected: "This task exists." } : [{ type: "TaskAdded", data }]),
        Rename: ({ exists }, data) => (exists ? [{ type: "TaskRenamed", data }] : GONE),
        Mark: ({ exists }, data) => (exists ? [{ type: "TaskMarked", data }] : GONE),
        Delete: ({ exists }) => (exists ? [{ type: "TaskDeleted" }] : []),
      },
    },
  ],
});
