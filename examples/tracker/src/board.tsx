import { type DragEvent, useSyncExternalStore } from "react";
import { db, type Issue, report } from "./db.ts";
import { Add, Avatar, Icon, nameOf, STATUSES, timeOf } from "./parts.tsx";

interface BoardProps {
  project: string;
  issues: readonly Issue[];
  count(status: string): number;
  open: string | undefined;
  isLive: boolean;
}

export function Board({ project, issues, count, open, isLive }: BoardProps) {
  const pending = useSyncExternalStore(db.subscribe, () => db.pending);
  const create = (title: string) =>
    void db.send("Create", `issue-${crypto.randomUUID()}`, { project, title }).catch(report);
  // Dragging is a short cut. The keyboard moves an issue in its details.
  const drop = (event: DragEvent, to: (typeof STATUSES)[number][0]) => {
    event.preventDefault();
    const issue = issues.find(({ subject }) => subject === event.dataTransfer.getData("issue"));
    if (issue && issue.status !== to) db.send("Move", issue.subject, { status: to }).catch(report);
  };
  return (
    <div className="board">
      {STATUSES.map(([status, label]) => (
        <section
          key={status}
          aria-label={label}
          onDragOver={(event) => isLive && event.preventDefault()}
          onDrop={(event) => drop(event, status)}
        >
          <h2>
            <i className={`sign ${status}`} /> {label} <span>{count(status)}</span>
          </h2>
          <ul>
            {issues
              .filter((issue) => issue.status === status)
              .map((issue) => (
                <Card
                  key={issue.subject}
                  issue={issue}
                  isOpen={issue.subject === open}
                  isUnsent={pending.some(({ stream }) => stream === issue.subject)}
                />
              ))}
          </ul>
          {status === "todo" && (
            <fieldset disabled={!isLive}>
              <Add label="New issue" onAdd={create} />
            </fieldset>
          )}
        </section>
      ))}
    </div>
  );
}

function Card({ issue, isOpen, isUnsent }: { issue: Issue; isOpen: boolean; isUnsent: boolean }) {
  return (
    <li>
      <a
        id={issue.subject}
        className={isUnsent ? "card unsent" : "card"}
        href={`#${[issue.project, issue.subject].map((name) => encodeURIComponent(String(name))).join("/")}`}
        aria-current={isOpen}
        onDragStart={(event) => event.dataTransfer.setData("issue", issue.subject)}
      >
        <b>{issue.title}</b>
        <span className="facts">
          {issue.assignee && (
            <span className="assignee">
              <Avatar user={issue.assignee} /> {nameOf(issue.assignee)}
            </span>
          )}
          {(issue.is_due || issue.remind_at) && (
            <span className={issue.is_due ? "chip due" : "chip"}>
              <Icon name="bell" /> {issue.is_due ? "Due now" : timeOf(issue.remind_at)}
            </span>
          )}
          {isUnsent && <span className="chip">Not sent yet</span>}
        </span>
      </a>
    </li>
  );
}
