// The views and rules of a shared list of tasks. The page and the node both run this module.

import { defineApp } from "everview/app";
import * as v from "valibot";

export default defineApp({
  strict: true, // the compiler checks the names of events and their fields
  views: {
    tasks: {
      key: "subject", // a row for each stream
      on: {
        TaskAdded: { set: { title: "data.title", author: "caused_by", added_at: "time", is_done: "false" } },
        TaskFinished: { set: { is_done: "true" } },
      },
    },
  },
  commands: {
    Add: v.object({ title: v.pipe(v.string(), v.trim(), v.nonEmpty("the title is empty"), v.maxLength(200)) }),
    Finish: v.object({}),
  },
  events: {
    TaskAdded: v.object({ title: v.string() }),
    TaskFinished: v.object({}),
  },
  deciders: [
    {
      source: "/tasks",
      initial: () => ({ status: "new" }), // the state of a stream without events
      evolve: (_, event) => ({ status: event.type === "TaskFinished" ? "done" : "open" }),
      decide: {
        Add: ({ status }, data) => (status === "new" ? [{ type: "TaskAdded", data }] : { rejected: "the task exists" }),
        Finish: ({ status }) => (status === "open" ? [{ type: "TaskFinished" }] : { rejected: "the task is not open" }),
      },
    },
  ],
});
