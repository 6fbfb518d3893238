// The page for everybody. The node computes its rows, so it needs neither a login nor the engine.

import { useConnection, useLiveQuery } from "everview/react";
import { Rows } from "everview/rows";
import type { Types } from "../everview-types.ts";

const server = new Rows<Types>("/everview");

export function PublicPosts() {
  const { problem } = useConnection(server);
  const { rows, isLoading } = useLiveQuery(server, {
    view: "published",
    orderBy: "published_at DESC",
    limit: 20,
    dates: ["published_at"],
  });
  return (
    <>
      <h1>Latest posts</h1>
      <p className="note">{problem ? "Reconnecting…" : "New posts appear as they are published."}</p>
      {rows.map((post) => (
        <article key={post.subject}>
          <h2>{post.title}</h2>
          <p>{post.body}</p>
          <footer className="note">
            {post.author} · {post.published_at.toLocaleDateString(undefined, { dateStyle: "long" })}
          </footer>
        </article>
      ))}
      {!isLoading && rows.length === 0 && (
        <p className="empty">
          Nothing here yet. <a href="/write">Write the first post</a>
        </p>
      )}
    </>
  );
}
