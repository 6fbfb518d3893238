// A tab of the seeded tests as a process, which keeps its data in a folder.

import { writeSync } from "node:fs";

import { disk, Everview } from "./folder.mjs";
import { app, serveTab } from "./tab.mjs";

const { keep, ...following } = JSON.parse(process.argv[2]);
const db = await Everview.open({ app, keep, local: !following.hasBackend });
const device = {
  // A buffered report would be lost in a kill.
  report: (news) => writeSync(1, `${JSON.stringify(news)}\n`),
  die: () => process.kill(process.pid, "SIGKILL"),
  setFull: (isFull) => Object.assign(disk, { isFull }),
};
process.on("message", serveTab(db, following, device));
process.on("disconnect", () => process.exit());
