// A process that makes the calls which its parent sends.

import { disk, Everview } from "./folder.mjs";
import { app, exported, perform, rowsOf } from "./names.mjs";

const db = await Everview.open({ app, keep: JSON.parse(process.argv[2]), local: true });
process.on("message", async ({ call }) => {
  disk.isFull = call?.isFull;
  process.send(call ? await perform(db, call) : { file: await exported(db), rows: await rowsOf(db) });
});
process.send("open");
