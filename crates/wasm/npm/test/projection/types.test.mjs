import assert from "node:assert/strict";
import { readFileSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";

import { EVERVIEW, Project } from "../project.mjs";

const TSC = "node_modules/typescript/bin/tsc --noEmit --strict --target es2022 --module preserve --skipLibCheck app.ts";

test("reducers type their rows, and a strict application its events", (context) => {
  const project = new Project(context);
  const redux = "node_modules/@reduxjs";
  symlinkSync(join(import.meta.dirname, "../..", redux), join(project.folder, redux), "junction");
  project.write("app.ts", readFileSync(join(import.meta.dirname, "typed.ts")));
  project.run([EVERVIEW, "types", "app.ts"]);
  assert.equal(project.run(TSC.split(" ")), "");
});
