// `npx everview init`: copies a template of the package into the current folder.

import { spawnSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import process from "node:process";

import { findProgram, packageManager } from "../server-binary.js";
import type { Template, TemplateFile } from "./templates.js";

type Manifest = Partial<Record<"scripts" | "dependencies" | "devDependencies", Record<string, string>>>;

/** Writes the files that are missing, completes `package.json`, and installs the packages if it may. */
export function init(template: Template, mayInstall: boolean): void {
  const { scripts } = completeManifest(template);
  const steps = template.files.flatMap((file) => copy(template, file));
  if (template.hasServer) steps.push(...stepsForProgram());
  if (!/\bvite\b/.test(scripts?.dev ?? ""))
    steps.push(
      template.hasServer ? 'run `npx vite`, or `npx everview dev` beside your script "dev"' : "run `npx vite`",
    );
  if (process.versions.pnp)
    steps.push("set `nodeLinker: node-modules` in .yarnrc.yml, since TypeScript 7 cannot read Yarn's Plug'n'Play");
  const installer = packageManager();
  if (mayInstall && installer === "npm") {
    // On Windows, npm is a script of the shell.
    const { status } = spawnSync("npm install --ignore-scripts --no-audit --no-fund", {
      shell: true,
      stdio: "inherit",
    });
    if (status !== 0) throw new Error("the files are written, but `npm install` has failed: run it again");
  } else console.log(`\nInstall the packages with \`${installer} install\`.`);
  if (steps.length > 0)
    console.log(
      `\nThese steps are left; node_modules/everview/${template.folders[0]} shows how:\n- ${steps.join("\n- ")}`,
    );
  else {
    console.log(`\n\`${installer} run dev\` starts the application, and \`${installer} run test\` tests its rules.`);
    console.log(template.hint(`${installer} run`));
  }
}

/** Returns the text of a file in each folder of a template that has it. */
function readAll({ folders }: Template, name: string): string[] {
  const files = folders.map((folder) => new URL(`../../${folder}/${name}`, import.meta.url));
  return files.filter(existsSync).map((file) => readFileSync(file, "utf8"));
}

/** Writes a file unless the project has its own. Returns the steps that are then left to the developer. */
function copy(template: Template, { name, others, needs }: TemplateFile): string[] {
  const own = readdirSync(".").find((file) => others?.test(file)) ?? name;
  if (existsSync(own)) {
    console.log(`kept your ${own}`);
    return needs && !readFileSync(own, "utf8").includes(needs.text) ? [`${own}: ${needs.advice}`] : [];
  }
  // npm packs no file with the name .gitignore.
  const [text] = readAll(template, name.replace(/^\./, ""));
  mkdirSync(dirname(name), { recursive: true });
  writeFileSync(name, text.replace("PROJECT_ID", randomBytes(4).toString("hex")), { flag: "wx" });
  console.log(`wrote ${name}`);
  return [];
}

/** Returns what is left to do until there is a program, which the node of `dev` and of the test needs. */
function stepsForProgram(): string[] {
  try {
    findProgram();
    return [];
  } catch (error) {
    return [(error as Error).message];
  }
}

function parseManifest(text: string): Manifest {
  try {
    return JSON.parse(text.replace(/^\uFEFF/, ""));
  } catch (error) {
    throw new Error(`package.json: ${(error as Error).message}`);
  }
}

/**
 * Adds the entries of the template that are missing, and returns the result. Everview is none of them: npm would ask
 * a registry for it.
 */
function completeManifest(template: Template): Manifest {
  const text = existsSync("package.json") ? readFileSync("package.json", "utf8") : "{}";
  const own = parseManifest(text);
  const manifests = readAll(template, "package.json").map(parseManifest).reverse();
  const packages = { ...own.dependencies, ...own.devDependencies };
  if (!packages.everview) {
    throw new Error(
      "expected a package.json in this folder that depends on everview: run `npm init -y`, and install Everview's tarballs",
    );
  }
  // `npm init` writes a script that only fails.
  if (own.scripts?.test?.includes("Error: no test specified")) delete own.scripts.test;
  for (const part of ["scripts", "dependencies", "devDependencies"] as const) {
    const entries: Record<string, string> = Object.assign({}, ...manifests.map((manifest) => manifest[part]));
    for (const [name, value] of Object.entries(entries)) {
      const found = part === "scripts" ? own.scripts?.[name] : packages[name];
      if (found === undefined) own[part] = { ...own[part], [name]: value };
      else if (found !== value) console.log(`kept your "${name}" in package.json; the template has "${value}"`);
    }
  }
  writeFileSync("package.json", `${JSON.stringify(own, null, text.match(/^[ \t]+/m)?.[0] ?? 2)}\n`);
  console.log("completed package.json");
  return own;
}
