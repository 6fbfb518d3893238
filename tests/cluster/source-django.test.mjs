// Wagtail's own migrations, under writes. It is installed from Python's index, so only `--full` runs this.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";

import { Team } from "./source.mjs";

const run = promisify(execFile);

const COLUMNS = `SELECT relname, array_agg(attname::text ORDER BY attnum) AS names, array_agg(attnum ORDER BY attnum) AS numbers
  FROM pg_class JOIN pg_attribute ON attrelid = oid
  WHERE relkind = 'r' AND relname ~ '^(auth_|django_content|wagtailcore_(page$|site|group))' AND attnum > 0
    AND atttypid::regtype::text IN ('integer', 'boolean', 'text', 'character varying') GROUP BY 1`;

test("definitions for Wagtail's first schema follow all of its later migrations", async (context) => {
  const team = await new Team().open(context, "SELECT");
  const python = join(team.folder, "python/bin/python");
  await run("python3", ["-m", "venv", join(team.folder, "python")]);
  await run(python, ["-m", "pip", "install", "--quiet", "--no-compile", "wagtail==6.3", "psycopg[binary]==3.2.3"]);
  const database = { ENGINE: "django.db.backends.postgresql", NAME: "postgres", USER: "everview", HOST: "127.0.0.1" };
  writeFileSync(
    join(team.folder, "settings.py"),
    `SECRET_KEY = "test"\nSTATIC_URL = "/s/"\nDATABASES = ${JSON.stringify({ default: { ...database, PORT: team.database.ports[0] } })}
INSTALLED_APPS = ["django.contrib.contenttypes", "django.contrib.auth", "taggit", "wagtail.search", "wagtail"]\n`,
  );
  const migrate = (...target) =>
    run(python, ["-m", "django", "migrate", "--skip-checks", "--settings=settings", ...target], { cwd: team.folder });
  await migrate("wagtailcore", "0017");
  const first = await team.sql(COLUMNS);
  await team.serve(
    first.map((it) => `tables.${it.relname} = { key = "id", columns = ${JSON.stringify(it.names)} }`).join("\n"),
  );
  await team.synced();

  let isMigrating = true;
  const write = async () => {
    while (isMigrating) {
      await team.sql("UPDATE wagtailcore_page SET title = random()");
      await team.sql("INSERT INTO auth_group (name) VALUES (random())");
      await team.sql("SELECT pg_sleep(0.05)");
    }
  };
  const [{ stdout }] = await Promise.all([migrate().finally(() => (isMigrating = false)), write()]);
  context.diagnostic(`${stdout.match(/Applying/g).length} migrations, ${first.length} tables`);

  for (const now of await team.sql(COLUMNS)) {
    const { names, numbers } = first.find(({ relname }) => relname === now.relname) ?? {};
    const value = (name, at) =>
      now.names.includes(name) ? name : (now.names[now.numbers.indexOf(numbers[at])] ?? "NULL");
    if (names)
      await team.equals(
        now.relname,
        `SELECT ${names.map((it, at) => `${value(it, at)} AS ${it}`)} FROM ${now.relname}`,
      );
  }
  assert.match((await team.source()).notices.join(), /`permission_type` was dropped/);
});
