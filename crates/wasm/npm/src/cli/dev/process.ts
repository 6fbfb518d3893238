// Starts a node for development or for a test.

import { type ChildProcessWithoutNullStreams, spawn } from "node:child_process";
import process from "node:process";
import { createInterface } from "node:readline";

import { cannotRun } from "../server-binary.js";
import { type LogLine, parseLine } from "./output.js";

/** Returns the process, and its URL once it listens. `onLine` gets each line of its log. */
export function spawnNode(
  program: string,
  options: string[],
  onLine: (line: LogLine) => void,
): { child: ChildProcessWithoutNullStreams; url: Promise<string> } {
  // A variable such as EVERVIEW_LOG could name the store of a real node, which would then get each edit.
  const variables = Object.entries(process.env).filter(([name]) => !/^EVERVIEW_(?!WEBHOOK_|REACTION_)/i.test(name));
  // With `--dev`, the node ends when this process does, since its input closes.
  const words = ["serve", "--dev", "--listen", "127.0.0.1:0", "--log-format", "json", ...options];
  const child = spawn(program, words, { env: Object.fromEntries(variables) });
  const url = new Promise<string>((resolve, reject) => {
    createInterface({ input: child.stderr }).on("line", (text) => {
      const line = parseLine(text);
      onLine(line);
      if (line.message === "the node has started") resolve(`http://${line.address}`);
    });
    child.on("error", (error) => reject(cannotRun(program, error)));
    child.on("close", (status) => {
      reject(new Error(`${program} has not started${status === 2 ? ". Is it older than the npm package?" : ""}`));
    });
  });
  return { child, url };
}
