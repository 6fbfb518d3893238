import { TestApp } from "everview/testing";
import { expect, onTestFinished, test } from "vitest";
import type tracker from "./tracker.ts";

const LEAD = "lead@acme.example";
const DEVELOPER = "developer@acme.example";

async function withIssue() {
  const app = await TestApp.open<typeof tracker>("tracker.ts", { time: "2026-03-02T09:00:00Z" });
  onTestFinished(() => app.close());
  await app.given(
    { type: "ProjectCreated", stream: "shop", data: { name: "Shop" } },
    { type: "MemberAdded", stream: "shop", data: { user: LEAD } },
    { type: "IssueCreated", stream: "issue-1", data: { project: "shop", title: "Dark mode" } },
  );
  return app;
}

test("only members see an issue, and only colleagues become members", async () => {
  const app = await withIssue();
  expect(await app.as(DEVELOPER).rows("issues")).toEqual([]);

  await app.as(LEAD).send("AddMember", "shop", { user: DEVELOPER });

  expect(await app.as(DEVELOPER).rows("issues")).toMatchObject([{ title: "Dark mode" }]);
  await expect(app.as(LEAD).send("AddMember", "shop", { user: "lead@globex.example" })).rejects.toThrow(
    "not in your company",
  );
});

test("a reminder rings at its time, and an assignment is posted", async () => {
  const app = await withIssue();
  await app.as(LEAD).send("Assign", "issue-1", { to: LEAD });
  await app.as(LEAD).send("Remind", "issue-1", { seconds: 3_600 });
  expect(await app.work()).toMatchObject([{ reaction: "remind", due: "2026-03-02T10:00:00.000Z" }]);

  await app.advance({ days: 1 });

  expect(await app.rows("issues")).toMatchObject([{ is_due: true, changed_at: "2026-03-02T10:00:00.000Z" }]);
  expect(app.posts).toMatchObject([{ reaction: "notify", row: { assignee: LEAD } }]);
});

test("a page of version 1 can still move an issue", async () => {
  const app = await withIssue();

  const events = await app.as(LEAD).send("Move", "issue-1", { to: "done" }, { version: 1 });

  expect(events).toEqual([{ type: "IssueMoved", stream: "issue-1", data: { status: "done" } }]);
});
