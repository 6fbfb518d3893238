import { defineApp } from "everview/app";
import * as v from "valibot";

// Users are named like `lead@acme.example`. The login vouches for the name, and so for the company.
const companyOf = (user: string) => user.match(/@([^@]+)$/)?.[1];
const name = v.pipe(v.string(), v.trim(), v.nonEmpty("the text is empty"), v.maxLength(120, "the text is too long"));
const email = v.pipe(v.string(), v.maxLength(120), v.email("that is no email address"));
const status = v.picklist(["todo", "doing", "done"]);

export default defineApp({
  views: {
    projects: { key: "subject", on: { ProjectCreated: { set: { name: "data.name" } } } },
    members: { key: ["subject", "data.user"], on: { MemberAdded: {}, MemberRemoved: { delete: true } } },
    issues: {
      key: "subject",
      on: {
        IssueCreated: { set: { project: "data.project", title: "data.title", status: "'todo'", created_at: "time" } },
        IssueMoved: { set: { status: "data.status" } },
        IssueAssigned: { set: { assignee: "data.to" } },
        ReminderSet: { set: { remind_at: "data.at", is_due: "false" } },
        ReminderRang: { set: { remind_at: "NULL", is_due: "true" } },
        "IssueCreated, IssueMoved, IssueAssigned, ReminderSet, ReminderRang": {
          set: { change: "type", changed_by: "caused_by", changed_at: "time" },
        },
      },
    },
    counts: { sql: "SELECT project, status, COUNT(*) AS n FROM issues GROUP BY 1, 2" },
    // The grouped columns are the key. A changed time or assignee makes a new row, so the reaction runs again.
    reminders: { sql: "SELECT subject, remind_at FROM issues WHERE remind_at IS NOT NULL GROUP BY 1, 2" },
    assigned: { sql: "SELECT subject, title, assignee FROM issues WHERE assignee IS NOT NULL GROUP BY 1, 2, 3" },
  },
  slices: {
    streams: "SELECT subject, project FROM issues UNION SELECT subject, subject AS project FROM projects",
    members: "SELECT user, subject FROM members",
  },
  commands: {
    CreateProject: v.object({ name }),
    AddMember: v.object({ user: email }),
    RemoveMember: v.object({ user: email }),
    Create: v.object({ project: v.string(), title: name }),
    Move: v.object({ status }),
    Assign: v.object({ to: v.nullable(email) }),
    Remind: v.object({ seconds: v.nullable(v.pipe(v.number(), v.minValue(0), v.maxValue(366 * 86_400))) }),
    Ring: v.object({}),
  },
  events: {
    ProjectCreated: v.object({ name }),
    MemberAdded: v.object({ user: v.string() }),
    MemberRemoved: v.object({ user: v.string() }),
    IssueCreated: v.object({ project: v.string(), title: name }),
    IssueMoved: v.object({ status }),
    IssueAssigned: v.object({ to: v.nullable(email) }),
    ReminderSet: v.object({ at: v.nullable(v.string()) }),
    ReminderRang: v.object({}),
  },
  // Version 1 called the status `to`: in the stored events, and in the commands of its pages.
  upcasters: { "IssueMoved.v1": { to: "IssueMoved", rename: { to: "status" } } },
  conversions: { "Move.v1": ({ to }) => ({ status: to }) },
  // The node refuses commands for streams outside the sender's slice. Deciders check all other commands.
  deciders: [
    {
      source: "/tracker",
      initial: () => ({ isUsed: false, project: "" }),
      evolve: (state, { type, data }) => ({
        isUsed: true,
        project: type === "IssueCreated" ? data.project : state.project,
      }),
      decide: {
        CreateProject: ({ isUsed }, data, { user }) => {
          if (isUsed) return { rejected: "the name is taken" };
          return [
            { type: "ProjectCreated", data },
            { type: "MemberAdded", data: { user: user.id } },
          ];
        },
        AddMember: (_, data, { user, stream, row }) => {
          if (!row("members", [stream, user.id])) return { rejected: "it is not your project" };
          if (companyOf(data.user) !== companyOf(user.id)) return { rejected: `${data.user} is not in your company` };
          return row("members", [stream, data.user]) ? [] : [{ type: "MemberAdded", data }];
        },
        RemoveMember: (_, data, { user, stream, row }) => {
          if (!row("members", [stream, user.id])) return { rejected: "it is not your project" };
          if (data.user === user.id) return { rejected: "only another member can remove you" };
          return row("members", [stream, data.user]) ? [{ type: "MemberRemoved", data }] : [];
        },
        Create: ({ isUsed }, data) => {
          if (isUsed) return { rejected: "the name is taken" };
          return [{ type: "IssueCreated", data }];
        },
        Move: ({ project }, data, { user, row }) => {
          if (!row("members", [project, user.id])) return { rejected: "it is not your issue" };
          return [{ type: "IssueMoved", data }];
        },
        Assign: ({ project }, data, { user, row }) => {
          if (!row("members", [project, user.id])) return { rejected: "it is not your issue" };
          if (data.to && !row("members", [project, data.to])) return { rejected: `${data.to} is not a member` };
          return [{ type: "IssueAssigned", data }];
        },
        Remind: ({ project }, { seconds }, { user, time, row }) => {
          if (!row("members", [project, user.id])) return { rejected: "it is not your issue" };
          const at = seconds === null ? null : new Date(Date.parse(time) + seconds * 1000).toISOString();
          return [{ type: "ReminderSet", data: { at } }];
        },
        Ring: () => [{ type: "ReminderRang" }],
      },
    },
  ],
  reactions: {
    remind: { view: "reminders", at: "remind_at", command: "Ring" },
    notify: { view: "assigned", post: "http://127.0.0.1:4312/assigned" },
  },
});
