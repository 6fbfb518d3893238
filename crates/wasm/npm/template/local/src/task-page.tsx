import { isCommandInvalid } from "everview";
import { useConnection, useDraft, useLiveQuery } from "everview/react";
import { type SyntheticEvent, useState, useSyncExternalStore } from "react";
import type { Task } from "../app.ts";
import type { Client } from "./main.tsx";
import { Toolbar } from "./toolbar.tsx";

export interface Actions {
  db: Client;
  /** Waits for a change, and shows its error. Resolves to true if it has none. */
  report(change: Promise<unknown>): Promise<boolean>;
}

export function TaskPage({ db }: { db: Client }) {
  const { rows: tasks, isLoading } = useLiveQuery(db, { view: "tasks", orderBy: "addedAt" });
  const [progress] = useLiveQuery(db, { view: "progress" }).rows;
  // Another tab may run a later release, whose events this one cannot read.
  const { outdated } = useConnection(db);
  const storage = useSyncExternalStore(db.subscribe, () => db.storage);
  const [error, setError] = useState<string>();

  async function report(change: Promise<unknown>) {
    try {
      await change;
      setError(undefined);
      return true;
    } catch (error) {
      setError(isCommandInvalid(error) ? error.reason : (error as Error).message);
      return false;
    }
  }

  return (
    <main>
      <header>
        <h1>Tasks</h1>
        <Toolbar db={db} report={report} />
      </header>
      {storage?.isPersistent === false && (
        <p role="note">This browser may delete your tasks, for example after a week without use. Export a copy.</p>
      )}
      {outdated && (
        <button type="button" onClick={() => location.reload()}>
          Load the new version
        </button>
      )}
      <NewTask db={db} report={report} />
      <p role="alert">{error ?? storage?.problem}</p>
      <ul>
        {tasks.map((task) => (
          <TaskRow key={task.id} task={task} db={db} report={report} />
        ))}
      </ul>
      {tasks.length === 0 && !isLoading && <p className="empty">Nothing to do yet.</p>}
      <footer>
        <span role="status">{progress && `${progress.done} of ${progress.total} done`}</span>
        <span>Stored only in this browser.</span>
      </footer>
    </main>
  );
}

function NewTask({ db, report }: Actions) {
  const [title, setTitle] = useState("");

  async function add(event: SyntheticEvent) {
    event.preventDefault();
    setTitle("");
    const isAdded = await report(db.send("Add", `task-${crypto.randomUUID()}`, { title }));
    if (!isAdded) setTitle((typed) => typed || title);
  }

  return (
    <form onSubmit={add}>
      <input
        aria-label="New task"
        placeholder="What needs doing?"
        value={title}
        onChange={(event) => setTitle(event.target.value)}
      />
      <button type="submit">Add</button>
    </form>
  );
}

function TaskRow({ task, db, report }: Actions & { task: Task & { id: string } }) {
  const draft = useDraft(task.title, (title) => report(db.send("Rename", task.id, { title })));
  return (
    <li>
      <input
        type="checkbox"
        aria-label={`Done: ${task.title}`}
        checked={task.isDone}
        onChange={(event) => report(db.send("Mark", task.id, { isDone: event.target.checked }))}
      />
      <input type="text" aria-label="Title" {...draft} />
      <time>{task.addedAt.toLocaleDateString(undefined, { month: "short", day: "numeric" })}</time>
      <button type="button" aria-label={`Delete: ${task.title}`} onClick={() => report(db.send("Delete", task.id))}>
        ×
      </button>
    </li>
  );
}
