// The page of a signed-in user. Its rows are computed in the browser, so each change shows at once.

import { useConnection, useLive, useRejected } from "everview/react";
import { useState } from "react";
import { type Client, forget, useClient } from "./client.ts";
import { DraftForm } from "./draft-form.tsx";
import { type Login, signOut } from "./login.ts";

export default function MyPosts({ login }: { login: Login }) {
  const { db, error } = useClient(login);
  async function leave() {
    const hasUnsent = Boolean(db?.pending.length || db?.storage?.held);
    if (hasUnsent && !confirm("Some changes are not sent yet, and will be lost. Sign out?")) return;
    await forget(login, hasUnsent).finally(signOut);
  }
  return (
    <>
      <header>
        <h1>Posts by {login.user}</h1>
        <button type="button" onClick={leave}>
          Sign out
        </button>
      </header>
      {error && <p role="alert">{error.message}</p>}
      {db && (
        <>
          <SyncStatus db={db} />
          <DraftForm db={db} />
          <PostList db={db} />
        </>
      )}
    </>
  );
}

function SyncStatus({ db }: { db: Client }) {
  const { status, problem, pending, outdated } = useConnection(db);
  const rejected = useRejected(db);
  const connection = status === "live" ? "Connected" : problem ? `Not connected: ${problem}` : "Connecting…";
  return (
    <>
      <p role="status" className="note">
        {connection} · {pending > 0 ? `${pending} unsent` : "all saved"}
      </p>
      {outdated && (
        <button type="button" onClick={() => location.reload()}>
          Load the new version
        </button>
      )}
      {rejected.map(({ key, reason }) => (
        <p role="alert" key={key}>
          {reason}{" "}
          <button type="button" onClick={() => db.dismiss(key)}>
            Dismiss
          </button>
        </p>
      ))}
    </>
  );
}

function PostList({ db }: { db: Client }) {
  const posts = useLive(db, { view: "posts", orderBy: "drafted_at DESC" });
  const [problem, setProblem] = useState("");
  function send(command: "Publish" | "Withdraw", post: string) {
    setProblem("");
    db.send(command, post).catch((error) => setProblem(error.message));
  }
  return (
    <>
      {problem && <p role="alert">{problem}</p>}
      {posts.map(({ subject, title, body, published_at }) => (
        <article key={subject}>
          <h2>{title}</h2>
          <p>{body}</p>
          <footer>
            <span className="note">{published_at ? "Public" : "Private draft"}</span>
            <button type="button" onClick={() => send(published_at ? "Withdraw" : "Publish", subject)}>
              {published_at ? "Withdraw" : "Publish"}
            </button>
          </footer>
        </article>
      ))}
    </>
  );
}
