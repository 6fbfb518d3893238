// An application, as pages and workers import it.

import { defineApp } from "everview/app";

export default defineApp({
  views: {
    issues: {
      key: "subject",
      group: "project",
      columns: { points: { type: "integer" } },
      on: {
        Created: { set: { project: "data.project", title: "data.title", at: "time" } },
        Scored: { add: { points: "data.points" } },
      },
    },
    totals: { sql: "SELECT project, SUM(points) AS points FROM issues GROUP BY project" },
    seen: { key: ["stream"], columns: [], on: { Created: ({ subject }, rows) => rows.set([subject], {}) } },
  },
  upcasters: { "Created.v1": { to: "Created", rename: { name: "title" } } },
  slices: { streams: "SELECT subject, project FROM issues" },
  commands: { Score: { "~standard": { version: 1, vendor: "test", validate: (value) => ({ value }) } } },
  deciders: [
    {
      source: "/tracker",
      initial: () => 0,
      evolve: (count) => count + 1,
      decide: {
        Score: (count, data) =>
          count ? [{ type: "Scored", data }] : { rejected: `none, in a ${globalThis.place ?? "page"}` },
      },
    },
  ],
});
