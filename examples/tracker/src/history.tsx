import { useTimeline } from "everview/react";
import { useEffect, useState } from "react";
import { db, type Issue, report } from "./db.ts";
import { nameOf, STATUSES, timeOf } from "./parts.tsx";

function describe(issue: Issue) {
  const who = nameOf(issue.changed_by);
  switch (issue.change) {
    case "IssueCreated":
      return `${who} created it`;
    case "IssueMoved":
      return `${who} moved it to ${STATUSES.find(([status]) => status === issue.status)?.[1]}`;
    case "IssueAssigned":
      return `${who} assigned it to ${issue.assignee ? nameOf(issue.assignee) : "nobody"}`;
    case "ReminderSet":
      return `${who} ${issue.remind_at ? "set a" : "cleared the"} reminder`;
    default:
      return "The reminder rang";
  }
}

/** The changes of an issue. The slider takes all live rows of the page back to one of them. */
export function History({ issue }: { issue: Issue }) {
  const { position, head, isLive } = useTimeline(db);
  const [changes, setChanges] = useState<{ position: number; issue: Issue }[]>([]);
  useEffect(() => {
    // In the past, the history would end at the slider. `head` also changes when a project comes or goes, and
    // moves the positions.
    if (!isLive || head === 0) return;
    let isCurrent = true;
    db.history("issues", issue.subject, { limit: 1_000 }).then((history) => {
      const found = history.changes.flatMap(({ position, after }) => (after ? [{ position, issue: after }] : []));
      if (isCurrent) setChanges(found.toSorted((one, other) => one.position - other.position));
    }, report);
    return () => {
      isCurrent = false;
    };
  }, [issue, head, isLive]);
  useEffect(() => () => void db.seek("live"), []);

  const last = changes.length - 1;
  const step = isLive ? last : changes.findLastIndex((change) => change.position <= position);
  const go = (to: number) => db.seek(to === last ? "live" : changes[to].position).catch(report);
  const shown = changes[step]?.issue;
  return (
    <section className="history">
      <header>
        <h3>History</h3>
        <p>{isLive || !shown ? "Now" : `As of ${timeOf(shown.changed_at)}`}</p>
      </header>
      <input
        type="range"
        aria-label="Time"
        aria-valuetext={shown && `${isLive ? "Now" : timeOf(shown.changed_at)}: ${describe(shown)}`}
        max={Math.max(last, 0)}
        value={Math.max(step, 0)}
        disabled={last < 1}
        onChange={({ target }) => go(target.valueAsNumber)}
      />
      <ol>
        {changes.map(({ position, issue }, at) => (
          <li key={position} className={at > step ? "later" : undefined}>
            <button type="button" aria-current={at === step && "step"} onClick={() => go(at)}>
              <span>{describe(issue)}</span> <small>{timeOf(issue.changed_at)}</small>
            </button>
          </li>
        ))}
      </ol>
    </section>
  );
}
