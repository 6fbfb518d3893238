// The views and rules of a journal with private drafts and public posts. The page and the node both run this module.

import { defineApp } from "everview/app";
import * as v from "valibot";

export default defineApp({
  strict: true, // the compiler checks the names of events and their fields
  views: {
    posts: {
      key: "subject", // a row for each stream
      on: {
        PostDrafted: { set: { title: "data.title", body: "data.body", author: "caused_by", drafted_at: "time" } },
        PostPublished: { set: { published_at: "time" } },
        PostWithdrawn: { set: { published_at: "NULL" } },
      },
    },
    published: {
      // An erased post has no title any more.
      sql: `SELECT subject, title, body, author, published_at FROM posts
            WHERE published_at IS NOT NULL AND title IS NOT NULL`,
      indexes: ["published_at"],
      public: true, // anybody may read these rows, and nothing else
    },
  },
  // Only the user who began such a stream gets its events, and may send it commands.
  slices: { owned: ["post-*"] },
  commands: {
    Draft: v.object({
      title: v.pipe(v.string(), v.trim(), v.nonEmpty("Give your post a title."), v.maxLength(120)),
      body: v.pipe(v.string(), v.trim(), v.nonEmpty("Write a few words."), v.maxLength(2_000)),
    }),
    Publish: v.object({}),
    Withdraw: v.object({}),
  },
  events: {
    PostDrafted: v.object({ title: v.string(), body: v.string() }),
    PostPublished: v.object({}),
    PostWithdrawn: v.object({}),
  },
  deciders: [
    {
      source: "/posts",
      initial: () => ({ status: "new" }), // the state of a stream without events
      evolve: (_, event) => ({ status: event.type === "PostPublished" ? "public" : "draft" }),
      decide: {
        Draft: ({ status }, data) =>
          status === "new" ? [{ type: "PostDrafted", data }] : { rejected: "This post exists." },
        Publish: ({ status }) =>
          status === "draft" ? [{ type: "PostPublished" }] : { rejected: "This post is not a draft." },
        Withdraw: ({ status }) =>
          status === "public" ? [{ type: "PostWithdrawn" }] : { rejected: "This post is not public." },
      },
    },
  ],
});
