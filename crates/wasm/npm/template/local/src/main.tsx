import { Everview } from "everview";
import { inspect } from "everview/devtools";
import { StrictMode } from "react";
import { createRoot } from "react-dom/client";
import app from "../app.ts";
import { TaskPage } from "./task-page.tsx";

const element = document.getElementById("root");
if (!element) throw new Error("index.html has no element with the id root");
const root = createRoot(element);

// `keep` names the storage in this browser. Under another name, the list is empty.
const opening = Everview.open({ app, keep: "tasks-PROJECT_ID", local: true });

export type Client = Awaited<typeof opening>;

opening.then(
  (db) => {
    if (import.meta.env.DEV) inspect(db);
    root.render(
      <StrictMode>
        <TaskPage db={db} />
      </StrictMode>,
    );
  },
  (error) => root.render(<p role="alert">Your tasks cannot be opened: {error.message}</p>),
);
