import { Everview } from "everview";
import { trialToken } from "everview/trial";
import app from "../app.ts";

const user = new URLSearchParams(location.search).get("user") || "guest";
const db = await Everview.open({ app, keep: user });
const tasks = db.live({ view: "tasks", orderBy: "added_at" });

const find = (selector: string) => document.querySelector(selector) as HTMLElement;

function showError(error: Error & { reason?: string }) {
  find("[role=alert]").textContent = error.reason ?? error.message;
}

function draw() {
  find("[role=status]").textContent = `${user}: ${db.connection?.status ?? "not connected"}`;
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

tasks.subscribe(draw);
db.subscribe(draw);
draw();

const form = document.forms[0];
form.onsubmit = (event) => {
  event.preventDefault();
  find("[role=alert]").textContent = "";
  // The row shows at once. If the node rejects the command, it goes again.
  db.send("Add", crypto.randomUUID(), { title: String(new FormData(form).get("title")) }).catch(showError);
  form.reset();
};

try {
  // Trial users exist only in development. In production, pass the token of your login service.
  await db.follow("/everview", { token: trialToken(user) });
  find("form button").removeAttribute("disabled");
} catch (error) {
  showError(error as Error);
}
