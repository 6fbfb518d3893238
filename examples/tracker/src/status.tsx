import { useConnection } from "everview/react";
import { useSyncExternalStore } from "react";
import { db, dismiss, useFailures } from "./db.ts";
import { counted, Icon } from "./parts.tsx";

/** Says "Saved" only while the server answers and has every change. */
export function Status() {
  const { status, problem, pending, outdated } = useConnection(db);
  const isKept = useSyncExternalStore(db.subscribe, () => db.pending.every((command) => command.isKept));
  const changes = counted(pending, "change");
  const unsent = pending === 0 ? "" : `, ${changes} ${isKept ? "to send" : "only in this tab"}`;
  const [sign, text] = {
    outdated: ["away", `Out of date${unsent}: reload the page`],
    live: pending === 0 ? ["ok", "Saved"] : problem ? ["away", `Waiting${unsent}`] : ["busy", `Saving ${changes}`],
    connecting: ["busy", `Connecting${unsent}`],
    stale: ["away", `Offline${unsent}`],
    reconnecting: ["away", `Offline${unsent}`],
    closed: ["down", `Disconnected${unsent}: reload the page`],
  }[outdated ? "outdated" : status];
  return (
    <p className={`status ${sign}`} role="status" title={problem}>
      {text}
    </p>
  );
}

export function Failures() {
  return (
    <div className="failures" role="alert">
      {useFailures().map(({ key, reason }) => (
        <p key={key}>
          <span>
            <b>Not done:</b> {reason}
          </span>
          <button type="button" className="quiet" aria-label="Dismiss" onClick={() => dismiss(key)}>
            <Icon name="close" />
          </button>
        </p>
      ))}
    </div>
  );
}
