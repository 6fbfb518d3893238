// Starts all that the tracker needs for trying out: login, receiver of webhooks, node and page.

import { type ChildProcess, execFileSync, spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { delimiter } from "node:path";
import { createInterface } from "node:readline";
import { build, preview, type Rolldown } from "vite";
import { startLogin } from "./login.ts";
import { startReceiver } from "./receiver.ts";
import { addSamples } from "./samples.ts";

const PAGE = "http://127.0.0.1:4310";
const NODE = "http://127.0.0.1:4300";
const SECRET = `whsec_${randomBytes(32).toString("base64")}`;
const BUILD = ["node_modules/everview/bin.js", "build", "tracker.ts"];

const children = new Set<ChildProcess>();
process.on("exit", () => {
  for (const child of children) child.kill();
});
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.on(signal, () => process.exit());

function run(program: string, args: string[]) {
  // npm puts the package's `everview` first, and this needs the process of the program itself.
  const folders = process.env.PATH?.split(delimiter).filter((folder) => !folder.includes("node_modules"));
  const env = { ...process.env, PATH: folders?.join(delimiter), EVERVIEW_WEBHOOK_SECRET: SECRET };
  const child = spawn(program, args, { env, stdio: ["ignore", "pipe", "pipe"] });
  for (const output of [child.stdout, child.stderr]) output.pipe(process.stdout, { end: false });
  children.add(child.on("close", () => children.delete(child)));
  return child;
}

/** Resolves when the node listens. */
function startNode() {
  const node = run(process.env.EVERVIEW ?? "everview", [
    ...["serve", "--app", "tracker.js", "--access", "access.toml", "--data", "data/trial"],
    ...["--listen", new URL(NODE).host, "--allow-origin", PAGE, "--allow-webhook", "127.0.0.1:4312"],
  ]);
  return new Promise<ChildProcess>((resolve, reject) => {
    for (const input of [node.stdout, node.stderr]) {
      createInterface({ input }).on("line", (line) => line.startsWith(`everview: ${NODE}`) && resolve(node));
    }
    node.on("error", (error) => reject(new Error(`${error.message}: is the program everview installed?`)));
    node.on("close", () => reject(new Error("the node has not started")));
  });
}

try {
  await startLogin(PAGE);
  await startReceiver(SECRET);

  execFileSync(process.execPath, BUILD, { stdio: "inherit" });
  run(process.execPath, [...BUILD, "--watch"]);
  let node = await startNode();
  await addSamples(NODE);

  const watcher = await build({ logLevel: "warn", build: { watch: {} } });
  await new Promise<void>((built) =>
    (watcher as Rolldown.RolldownWatcher).on("event", ({ code }) => (code === "END" ? built() : undefined)),
  );
  const { hostname, port } = new URL(PAGE);
  await preview({ preview: { host: hostname, port: Number(port), strictPort: true } });
  // Vite would end the process with its input, as it does in the background.
  process.stdin.removeAllListeners("end");

  console.log(`
The tracker is at ${PAGE}
Its login asks for no password, and answers only on this machine. It is NOT FOR PRODUCTION.
Enter kills the node, so that you can work offline. Ctrl+C ends all.
`);
  for await (const _ of createInterface({ input: process.stdin })) {
    if (children.has(node)) {
      node.kill("SIGKILL");
      await once(node, "close");
      console.log("The node is killed. Enter starts it again.");
    } else {
      node = await startNode();
      console.log("The node runs again.");
    }
  }
} catch (error) {
  console.error(`error: ${(error as Error).message}`);
  process.exit(1);
}
