// Checks each option in the docs and in `deploy` against the help of the command that it is given to.
// EVERVIEW is the command of the server, and XTASK that of developers.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import process from "node:process";
import { test } from "node:test";
import { fileURLToPath } from "node:url";

const ROOT = fileURLToPath(new URL("../../../..", import.meta.url));

/** Options of other programs, which the docs name without their command. */
const FOREIGN = new Set(["--entrypoint", "--git", "--no", "--path"]);

const run = (program, ...words) => execFileSync(program, words, { cwd: ROOT, encoding: "utf8" });
const optionsIn = (text) => text.match(/(?<![\w-])--[a-z][a-z0-9-]*/g) ?? [];

/** Returns the options of a program of clap and of its subcommands, each list after its command. */
function helpOf(program, name, words = []) {
  const help = run(program, ...words, "--help");
  const own = optionsIn(help.match(/^ {2}(-\w, | {4})--\S+/gm).join(" "));
  const below = help.match(/^Commands:\n((?: .*\n)+)/m)?.[1].match(/(?<=^ {2})(?!help )\S+/gm) ?? [];
  return [[[name, ...words].join(" "), own], ...below.flatMap((word) => helpOf(program, name, [...words, word]))];
}

function helpOfPackage() {
  const help = run(process.execPath, join(process.env.CONSUMER, "node_modules/everview/bin.js"), "--help");
  const usages = [...help.matchAll(/^(?:usage:)? +npx (everview \w+)(.*)/gm)];
  return usages.map(([, command, rest]) => [command, ["--help", ...optionsIn(rest)]]);
}

const COMMANDS = new Map([
  ...helpOf(process.env.EVERVIEW, "everview"),
  ...helpOfPackage(),
  ...helpOf(process.env.XTASK, "xtask"),
]);
const ALL_OPTIONS = new Set([...COMMANDS.values()].flat());

/** Returns our command in a command line and the text after it, or undefined if it is of another program. */
function commandOf(line) {
  // The arguments of the image are those of `serve`.
  const words = line.replace(/^.*docker run .* everview (?=\s*--)/, "everview serve ").trim();
  // A sentence may leave `everview` out.
  const text = COMMANDS.has(`everview ${words.split(" ")[0]}`) ? `everview ${words}` : words;
  const found = [...text.matchAll(/(?<![\w.-])(everview|xtask)(?= [a-z]| --(help|version))/g)].at(-1);
  if (!found) return undefined;
  const rest = `${text.slice(found.index)} `;
  const command = [...COMMANDS.keys()].findLast((name) => rest.startsWith(`${name} `));
  // After `--`, the options are those of another program.
  return { command, rest: rest.slice(command.length).split(" -- ")[0] };
}

function checkCommandLine(line) {
  return line.split(/ (?:&&|\|\|?|#) |; /).flatMap((part) => {
    const { command, rest = "" } = commandOf(part) ?? {};
    return refused([command], optionsIn(rest));
  });
}

function refused(commands, options) {
  const lacking = (command) => options.filter((option) => !COMMANDS.get(command).includes(option));
  return commands.flatMap((command) => lacking(command).map((option) => `${command} ${option}`));
}

const COMMAND_LIST = "`[a-z][a-z A-Z-]*`(?:(?:,| and| or) `[a-z][a-z A-Z-]*`)*";
const OPTION_LIST = "`--[^`]*`(?:(?:,| and| or) `--[^`]*`)*";

/** The ways in which a sentence gives options to commands. */
const PHRASES = [
  `(?<commands>${COMMAND_LIST}) (?:also )?(?:takes?|needs?|accepts?|has|have|with) (?:only )?(?<options>${OPTION_LIST})`,
  `(?<options>${OPTION_LIST}) (?:of|for) (?<commands>${COMMAND_LIST})`,
].map((phrase) => new RegExp(phrase, "g"));

const codeIn = (prose) => [...prose.matchAll(/`([^`]+)`/g)].map(([, code]) => code);

function checkProse(prose) {
  const given = PHRASES.flatMap((phrase) => [...prose.matchAll(phrase)]).flatMap(({ groups }) => {
    const commands = codeIn(groups.commands).flatMap((code) => commandOf(code)?.command ?? []);
    return refused(commands, optionsIn(groups.options));
  });
  const alone = codeIn(prose).flatMap((code) => (code.startsWith("--") ? optionsIn(code) : []));
  const unknown = alone.filter((option) => !ALL_OPTIONS.has(option) && !FOREIGN.has(option));
  return [...codeIn(prose).flatMap(checkCommandLine), ...given, ...unknown];
}

/** A table of options describes one command, so those in its first column need one that has them all. */
function checkTables(prose) {
  return prose.split("\n\n").flatMap((table) => {
    const options = optionsIn(table.match(/^\| `--[^|]*/gm)?.join(" ") ?? "");
    const lacking = [...COMMANDS.keys()].map((command) => refused([command], options));
    return lacking.reduce((fewest, other) => (other.length < fewest.length ? other : fewest));
  });
}

/** Returns the wrong options of a text, each after its command if it has one. */
function mistakes(text, isMarkdown) {
  const parts = isMarkdown ? text.split(/^ *```.*$/m) : [text, text];
  return parts.flatMap((part, index) =>
    index % 2 === 0
      ? [...checkProse(part.replace(/\s+/g, " ")), ...checkTables(part)]
      : part.replaceAll("\\\n", " ").replaceAll("`", " ; ").split("\n").flatMap(checkCommandLine),
  );
}

test("a wrong option is found in a command line, a sentence and a table", () => {
  for (const [text, expected] of [
    ["```\n$ everview backup a \\\n  --replace # --other\n```", "everview backup --replace"],
    ["```\ndocker run --init everview --unguarded --until 1\n```", "everview serve --until"],
    ["`npx --no everview dev --out a`", "everview dev --out"],
    ["`capsule make --until 1`", "everview capsule make --until"],
    ["`cargo xtask lint --full`", "xtask lint --full"],
    ["`backup` and `restore`\ntake `--data` and `--log-keys`.", "everview backup --log-keys"],
    ["`--until` of `restore` or `verify`", "everview verify --until"],
    ["| `--views` | a |\n| `--listen` | b |\n| `--until` | c |", "everview serve --until"],
    ["Add `--no-such-option`.", "--no-such-option"],
  ])
    assert.deepEqual(mistakes(text, true), [expected]);
});

test("each option in the docs is one of the command that it is given to", () => {
  const files = run("git", "ls-files", "*.md", "deploy", ":!tests/fixtures").trim().split("\n");
  assert.ok(files.includes("docs/operate/server.md") && files.includes("deploy/everview.service"));

  const found = files.flatMap((file) =>
    mistakes(readFileSync(join(ROOT, file), "utf8"), file.endsWith(".md")).map((mistake) => `${file}: ${mistake}`),
  );

  assert.deepEqual(found, []);
});
