import { Everview } from "everview";
import { inspect } from "everview/devtools";
import { trialToken } from "everview/trial";
import app from "../app.ts";

const user = new URLSearchParams(location.search).get("user") || "guest";
// Projects on one port share the browser's storage. The prefix keeps their rows and unsent commands apart.
const db = await Everview.open({ app, keep: `PROJECT_ID/${user}` });
if (import.meta.env.DEV) inspect(db);
// An erased task has no title any more.
const tasks = db.live({ view: "tasks", where: "title IS NOT NULL", orderBy: "added_at" });

const find = (selector: string) => document.querySelector(selector) as HTMLElement;

function showError(error: Error & { reason?: string }) {
  find("[role=alert]").textContent = error.reason ?? error.message;
}

function draw() {
  find("[role=status]").textContent = `${user}: ${db.connection?.status ?? "not connected"}`;
  // A tab may stay open through a release. Its rows may be wrong then.
  find("#reload").hidden = !db.connection?.outdated;
  // These commands were left from an earlier visit, so no `send` can throw for them.
  const reasons = db.rejected.map(({ type, reason }) => `${type} was rejected: ${reason}`);
  find("#rejected").textContent = reasons.join(". ");
  const items = tasks.rows.map((task) => {
    const text = document.createElement(task.is_done ? "s" : "span");
    text.textContent = `${task.title} (${task.author ?? user})`;
    const button = document.createElement("button");
    button.textContent = "Finish";
    button.onclick = () => db.send("Finish", task.subject, {}).catch(showError);
    const item = document.createElement("li");
    item.append(text, button);
    return item;
  });
  find("ul").replaceChildren(...items);
}

find("#reload").onclick = () => location.reload();
tasks.subscribe(draw);
db.subscribe(draw);
draw();

const form = document.forms[0];
form.onsubmit = (event) => {
  event.preventDefault();
  for (const { key } of db.rejected) db.dismiss(key);
  find("[role=alert]").textContent = "";
  // The row shows at once. If the node rejects the command, it goes again.
  db.send("Add", crypto.randomUUID(), { title: String(new FormData(form).get("title")) }).catch(showError);
  form.reset();
};

try {
  // Trial users exist only in development. In production, pass the token of your login service.
  // Its role has to be `writer` until the application has `slices`.
  await db.follow("/everview", { token: trialToken(user) });
  find("form button").removeAttribute("disabled");
} catch (error) {
  showError(error as Error);
}
