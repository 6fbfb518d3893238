import { Everview } from "everview";

import app from "../tracker.js";

const chunks = () => performance.getEntriesByType("resource").filter(({ name }) => name.includes("/inquired")).length;

async function exercise() {
  const db = await Everview.open({
    app,
    worker: new Worker(new URL("./worker.js", import.meta.url), { type: "module" }),
  });
  await db.add({ type: "Created", subject: "a", data: { title: "one" } });
  const reason = await db.send("Score", "b", {}, { post: async () => undefined }).catch(({ message }) => message);
  const before = chunks();
  const { causes } = await db.why("issues", "a", "title");
  return { reason, causes: causes.map(({ position }) => position), chunks: [before, chunks()] };
}

globalThis.result = exercise();
