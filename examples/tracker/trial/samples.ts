// The sample data. It is made by commands of the sample accounts, so it obeys the rules.

import { ACCOUNTS } from "./accounts.ts";

const [lead, developer, tester, otherLead, otherDeveloper] = ACCOUNTS;

interface Project {
  name: string;
  members: string[];
  issues: [title: string, assignee?: string, ...moves: string[]][];
}

const PROJECTS: Project[] = [
  {
    name: "Online shop",
    members: [lead, developer, tester],
    issues: [
      ["Search finds nothing for words with accents", tester],
      ["Let customers save a basket for later"],
      ["Show the delivery date before checkout", lead],
      ["Describe the product photos for screen readers"],
      ["A voucher is taken off twice after going back", developer, "doing", "done", "doing"],
      ["Send invoices as PDF", lead, "doing"],
      ["Dark mode", developer, "doing", "done"],
      ["Test the checkout on a slow phone", tester, "doing", "done"],
      ["Keep the filters in the address", developer, "done"],
    ],
  },
  {
    name: "Warehouse app",
    members: [lead, developer],
    issues: [["Scan barcodes in poor light", developer, "doing"], ["Print labels for returns"]],
  },
  { name: "Yearly budget", members: [lead], issues: [["Compare the offers for hosting", lead]] },
  {
    name: "Fleet portal",
    members: [otherLead, otherDeveloper],
    issues: [
      ["Show each van on a map", otherDeveloper, "doing"],
      ["Warn before an inspection is due"],
      ["Export trips as CSV", otherLead, "doing", "done"],
    ],
  },
];

/** Sends the commands. Their keys are the same at each start, so the node does each once. */
export async function addSamples(node: string) {
  let count = 0;
  async function send(user: string, type: string, stream: string, data: object) {
    const token = await (await fetch(`${node}/trial/token?user=${user}`)).text();
    const response = await fetch(`${node}/commands/${type}?stream=${stream}`, {
      method: "POST",
      headers: { authorization: `Bearer ${token}`, "idempotency-key": `sample-${++count}` },
      body: JSON.stringify(data),
    });
    if (!response.ok) throw new Error(`the sample command ${type} has failed: ${await response.text()}`);
  }
  for (const [number, { name, members }] of PROJECTS.entries()) {
    await send(members[0], "CreateProject", `project-${number + 1}`, { name });
    for (const user of members.slice(1)) await send(members[0], "AddMember", `project-${number + 1}`, { user });
  }
  const issues = PROJECTS.flatMap(({ members: [owner], issues }, number) =>
    issues.map(([title, assignee, ...moves]) => ({ project: `project-${number + 1}`, owner, title, assignee, moves })),
  ).map((issue, number) => ({ ...issue, stream: `issue-${number + 1}` }));
  for (const { owner, stream, project, title } of issues) await send(owner, "Create", stream, { project, title });
  for (const { owner, stream, assignee } of issues) if (assignee) await send(owner, "Assign", stream, { to: assignee });
  // In rounds, so that the whole board moves with the slider.
  for (const round of [0, 1, 2]) {
    for (const { owner, stream, assignee = owner, moves } of issues) {
      if (moves[round]) await send(assignee, "Move.v2", stream, { status: moves[round] });
    }
  }
  await send(lead, "Remind", "issue-3", { seconds: 0 });
}
