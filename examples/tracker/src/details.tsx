import { useEffect, useRef } from "react";
import { db, type Issue, report } from "./db.ts";
import { History } from "./history.tsx";
import { Icon, nameOf, STATUSES, timeOf } from "./parts.tsx";

const DELAYS = [
  [10, "In 10 seconds"],
  [3_600, "In an hour"],
  [86_400, "In a day"],
] as const;

export function Details({ issue, members, isLive }: { issue: Issue; members: string[]; isLive: boolean }) {
  const { subject, assignee } = issue;
  const heading = useRef<HTMLHeadingElement>(null);
  useEffect(() => {
    heading.current?.focus();
    // The focus goes back to the card, unless the user has put it elsewhere.
    return () => void (document.activeElement === document.body && document.getElementById(subject)?.focus());
  }, [subject]);
  const close = () => location.assign(`#${encodeURIComponent(String(issue.project))}`);
  const remind = (seconds: number | null) => db.send("Remind", subject, { seconds }).catch(report);
  const clear = () => {
    remind(null);
    // The button goes with the reminder.
    heading.current?.focus();
  };
  const reminder = issue.is_due ? "Due now" : issue.remind_at ? timeOf(issue.remind_at) : undefined;
  return (
    <section className="details" aria-label="Issue" onKeyDown={({ key }) => key === "Escape" && close()}>
      <header>
        <h2 ref={heading} tabIndex={-1}>
          {issue.title}
        </h2>
        <button type="button" className="quiet" aria-label="Close" onClick={close}>
          <Icon name="close" />
        </button>
      </header>
      <fieldset disabled={!isLive}>
        <legend>Status</legend>
        <div className="segments">
          {STATUSES.map(([to, label]) => (
            <label key={to}>
              <input
                type="radio"
                name="status"
                checked={issue.status === to}
                onChange={() => db.send("Move", subject, { status: to }).catch(report)}
              />
              <i className={`sign ${to}`} /> {label}
            </label>
          ))}
        </div>
      </fieldset>
      <div className="field">
        <label htmlFor="assignee">Assignee</label>
        <select
          id="assignee"
          disabled={!isLive}
          value={String(assignee ?? "")}
          onChange={({ target }) => db.send("Assign", subject, { to: target.value || null }).catch(report)}
        >
          <option value="">Nobody</option>
          {members.map((member) => (
            <option key={member} value={member}>
              {nameOf(member)}
            </option>
          ))}
          {assignee && !members.includes(String(assignee)) && (
            <option value={String(assignee)}>{nameOf(assignee)} (no longer a member)</option>
          )}
        </select>
      </div>
      <fieldset disabled={!isLive}>
        <legend>Reminder</legend>
        <div className="choices">
          {DELAYS.map(([seconds, label]) => (
            <button key={seconds} type="button" onClick={() => remind(seconds)}>
              {label}
            </button>
          ))}
        </div>
        <p className="reminder" aria-live="polite">
          {reminder ? (
            <>
              <span className={issue.is_due ? "chip due" : "chip"}>
                <Icon name="bell" /> {reminder}
              </span>
              <button type="button" className="quiet" onClick={clear}>
                Clear
              </button>
            </>
          ) : (
            <span className="none">None is set.</span>
          )}
        </p>
      </fieldset>
      <History issue={issue} />
    </section>
  );
}
