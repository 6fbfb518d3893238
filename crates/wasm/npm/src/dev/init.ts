// `npx everview init`: copies the package's folder `template` into the current one.

import { spawnSync } from "node:child_process";
import { constants, copyFileSync, existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import process from "node:process";

const TEMPLATE = new URL("../template/", import.meta.url);
const FILES = ["app.ts", "app.test.ts", "index.html", "src/main.ts", "tsconfig.json", "vite.config.mts", ".gitignore"];

type Manifest = Partial<Record<"scripts" | "dependencies" | "devDependencies", Record<string, string>>>;

/** Writes the files that are missing, completes `package.json`, and installs the packages if it may. */
export function init(mayInstall: boolean): void {
  completeManifest();
  for (const file of FILES) copy(file);
  const installer = process.env.npm_config_user_agent?.split("/")[0] ?? "npm";
  if (mayInstall && installer === "npm") {
    // On Windows, npm is a script of the shell.
    const { status } = spawnSync("npm install --ignore-scripts --no-audit --no-fund", {
      shell: true,
      stdio: "inherit",
    });
    if (status !== 0) throw new Error("the files are written, but `npm install` has failed: run it again");
  } else console.log(`\nInstall the packages with \`${installer} install\`.`);
  console.log(`\n\`${installer} run dev\` starts the application, and \`${installer} run test\` tests its rules.`);
}

function copy(file: string): void {
  mkdirSync(dirname(file), { recursive: true });
  try {
    // npm packs no file with the name .gitignore.
    copyFileSync(new URL(file.replace(/^\./, ""), TEMPLATE), file, constants.COPYFILE_EXCL);
    console.log(`wrote ${file}`);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "EEXIST") throw error;
    console.log(`kept your ${file}`);
  }
}

/** Adds the entries of the template that are missing. Everview is none of them: npm would ask a registry for it. */
function completeManifest(): void {
  const text = existsSync("package.json") ? readFileSync("package.json", "utf8") : "{}";
  const own: Manifest = JSON.parse(text.replace(/^\uFEFF/, ""));
  const template: Required<Manifest> = JSON.parse(readFileSync(new URL("package.json", TEMPLATE), "utf8"));
  const packages = { ...own.dependencies, ...own.devDependencies };
  if (!packages.everview) {
    throw new Error(
      "expected a package.json in this folder that depends on everview: run `npm init -y`, and install Everview's tarballs",
    );
  }
  // `npm init` writes a script that only fails.
  if (own.scripts?.test?.includes("Error: no test specified")) delete own.scripts.test;
  for (const part of ["scripts", "dependencies", "devDependencies"] as const) {
    for (const [name, value] of Object.entries(template[part])) {
      const found = part === "scripts" ? own.scripts?.[name] : packages[name];
      if (found === undefined) own[part] = { ...own[part], [name]: value };
      else if (found !== value) console.log(`kept your "${name}" in package.json; the template has "${value}"`);
    }
  }
  writeFileSync("package.json", `${JSON.stringify(own, null, text.match(/^[ \t]+/m)?.[0] ?? 2)}\n`);
  console.log("completed package.json");
}
