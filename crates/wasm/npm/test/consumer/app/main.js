import { Everview } from "everview";

import app from "../tracker.js";

const downloads = () => performance.getEntriesByType("resource").filter(({ name }) => name.endsWith(".js")).length;

async function exercise() {
  const db = await Everview.open({
    app,
    worker: new Worker(new URL("./worker.js", import.meta.url), { type: "module" }),
  });
  await db.add({ type: "Created", subject: "a", data: { title: "one" } });
  const reason = await db.send("Score", "b", {}, { post: async () => undefined }).catch(({ message }) => message);
  const before = downloads();
  const { causes } = await db.why("issues", "a", "title");
  return { reason, causes: causes.map(({ position }) => position), downloads: downloads() - before };
}

globalThis.result = exercise();
