import { sql } from "everview";
import { useLive, useTimeline } from "everview/react";
import { Board } from "./board.tsx";
import { db } from "./db.ts";
import { Details } from "./details.tsx";
import { Members } from "./members.tsx";
import { STATUSES } from "./parts.tsx";

export function Project({ project, name, open }: { project: string; name: string; open: string | undefined }) {
  const issues = useLive(db, { view: "issues", where: sql`project = ${project}`, orderBy: "created_at" });
  const counts = useLive(db, { view: "counts", where: sql`project = ${project}` });
  const members = useLive(db, { view: "members", where: sql`subject = ${project}` }).map(({ user }) => String(user));
  const { isLive } = useTimeline(db);
  const count = (status: string) => Number(counts.find((row) => row.status === status)?.n ?? 0);
  const issue = issues.find(({ subject }) => encodeURIComponent(subject) === open);
  return (
    <main className="split">
      <div className={isLive ? "project" : "project past"}>
        <title>{`${name} · Tracker`}</title>
        <header>
          <div>
            <h1>{name}</h1>
            <p className="progress">
              <span className="bar" aria-hidden="true">
                {STATUSES.toReversed().map(([status]) => (
                  <i key={status} className={status} style={{ flexGrow: count(status) }} />
                ))}
              </span>
              {count("done")} of {issues.length} done
              {!isLive && <b className="chip here">The board shows the past</b>}
            </p>
          </div>
          <Members project={project} members={members} isLive={isLive} />
        </header>
        <Board project={project} issues={issues} count={count} open={issue?.subject} isLive={isLive} />
      </div>
      {issue && <Details key={issue.subject} issue={issue} members={members} isLive={isLive} />}
    </main>
  );
}
