import { Everview } from "everview";
import { useConnection, useLiveQuery } from "everview/react";
import { useSyncExternalStore } from "react";
import { switchTo, user } from "./auth.ts";
import { db, report } from "./db.ts";
import { Add, Avatar, companyNameOf, counted, Icon, nameOf } from "./parts.tsx";
import { Project } from "./project.tsx";
import { Failures, Status } from "./status.tsx";

function onHashChange(listener: () => void) {
  addEventListener("hashchange", listener);
  return () => removeEventListener("hashchange", listener);
}

function createProject(name: string) {
  const stream = `project-${crypto.randomUUID()}`;
  db.send("CreateProject", stream, { name }).catch(report);
  location.hash = stream;
}

async function logOut() {
  const unsent = db.pending.length + (db.storage?.held ?? 0);
  if (unsent > 0 && !confirm(`Log out, and lose ${counted(unsent, "unsent change")}?`)) return;
  await Everview.forget(user, { discardUnsent: unsent > 0 });
  switchTo("");
}

export default function Workspace() {
  // The address is `#PROJECT` or `#PROJECT/ISSUE`.
  const hash = useSyncExternalStore(onHashChange, () => location.hash);
  const [chosen, issue] = hash.slice(1).split("/");
  const { rows: projects, isLoading } = useLiveQuery(db, { view: "projects", orderBy: "name" });
  const { status } = useConnection(db);
  const project = chosen ? projects.find(({ subject }) => encodeURIComponent(subject) === chosen) : projects[0];
  return (
    <div className="workspace">
      <header className="top">
        <p className="brand">
          <Icon name="logo" /> Tracker <span>{companyNameOf(user)}</span>
        </p>
        <Status />
        <p className="account" title={user}>
          <Avatar user={user} /> <span>{nameOf(user)}</span>
        </p>
        <button type="button" className="quiet" onClick={() => logOut().catch(report)}>
          Log out
        </button>
      </header>
      <nav aria-label="Projects">
        <p className="caption">Projects</p>
        <ul>
          {projects.map(({ subject, name }) => (
            <li key={subject}>
              <a href={`#${encodeURIComponent(subject)}`} aria-current={subject === project?.subject && "page"}>
                <Icon name="lock" /> <span>{name}</span>
              </a>
            </li>
          ))}
        </ul>
        <Add label="New project" onAdd={createProject} />
        <a className="inbox" href="http://127.0.0.1:4312/" target="_blank" rel="noreferrer">
          Received webhooks <Icon name="out" />
        </a>
      </nav>
      {project ? (
        <Project key={project.subject} project={project.subject} name={String(project.name)} open={issue} />
      ) : (
        <main className="empty">
          {isLoading ? (
            <h1>
              {status === "connecting" || status === "live" ? "Loading…" : "Your projects are not on this device yet"}
            </h1>
          ) : (
            <>
              <Icon name="lock" />
              <h1>{chosen ? "You are not a member of this project" : "You have no project yet"}</h1>
              <p>Projects are private. Ask a member to add you, or begin a new one.</p>
            </>
          )}
        </main>
      )}
      <Failures />
    </div>
  );
}
