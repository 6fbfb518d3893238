// Starts and ends the measured programs.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { createServer } from "node:net";
import { createInterface } from "node:readline";

/** Returns a free port of this machine. */
export async function freePort() {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address();
  server.close();
  await once(server, "close");
  return port;
}

/**
 * Starts a program, and waits for the line that says that it is ready. Returns the match, and a
 * function that ends the program with a signal.
 */
export async function start(command, options, ready, { signal = "SIGTERM", ...settings } = {}) {
  const program = spawn(command, options, { stdio: ["ignore", "pipe", "pipe"], ...settings });
  const ended = new Promise((resolve) => program.once("close", resolve));
  const stop = async () => {
    program.kill(signal);
    await ended;
  };
  const said = [];
  const match = await new Promise((resolve, reject) => {
    program.once("error", reject);
    for (const input of [program.stdout, program.stderr]) {
      createInterface({ input }).on("line", (line) => {
        said.push(line);
        const match = line.match(ready);
        if (match) resolve(match);
      });
    }
    ended.then(() => reject(new Error(`${command} did not start:\n${said.join("\n")}`)));
  });
  return { match, stop, pid: program.pid };
}
