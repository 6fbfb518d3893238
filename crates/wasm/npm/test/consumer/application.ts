// A whole application, as a user writes it: one module for browser and server.
import { defineApp } from "everview/app";
import * as v from "valibot"; // or zod: any Standard Schema

export default defineApp({
  views: {
    members: { key: ["subject", "data.user"], on: { MemberAdded: {}, MemberRemoved: { delete: true } } },
    issues: {
      key: "subject",
      on: {
        IssueCreated: { set: { project: "data.project", title: "data.title", status: "'todo'" } },
        IssueAssigned: { set: { assignee: "data.to" } },
        IssueMoved: { set: { status: "data.to" } },
      },
    },
    counts: { sql: "SELECT project, status, COUNT(*) AS n FROM issues GROUP BY 1, 2" },
    assigned: { sql: "SELECT subject, assignee FROM issues WHERE assignee IS NOT NULL GROUP BY 1, 2" },
  },
  slices: {
    streams:
      "SELECT subject, project FROM issues UNION SELECT subject, subject AS project FROM members /* deletes end access */", // stream, group
    members: "SELECT user, subject FROM members", // user, group
  },
  commands: { Create: v.object({ project: v.string(), title: v.string() }), Assign: v.object({ to: v.string() }) },
  deciders: [
    {
      source: "/tracker",
      initial: () => ({ isUsed: false, project: undefined }),
      evolve: (issue, { type, data }) => ({
        isUsed: true,
        project: type === "IssueCreated" ? data.project : issue.project,
      }),
      decide: {
        Create: (issue, data, { user, row }) =>
          issue.isUsed
            ? { rejected: "it exists" }
            : row("members", [data.project, user.id])
              ? [{ type: "IssueCreated", data }]
              : { rejected: "not your project" },
        Assign: (issue, data, { row }) =>
          row("members", [issue.project, data.to]) ? [{ type: "IssueAssigned", data }] : { rejected: "not a member" },
      },
    },
  ],
  reactions: { notify: { view: "assigned", post: "http://localhost:9000/assigned" } },
});
