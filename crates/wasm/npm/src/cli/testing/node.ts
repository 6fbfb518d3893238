// The node of a test: its process, its clock, and the receiver of its webhooks.

import type { ChildProcessWithoutNullStreams } from "node:child_process";
import { EventEmitter, once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { json } from "node:stream/consumers";
import { exactJson } from "../../app/exact-json.js";
import type { AnyRow } from "../../app/typing.js";
import { coded } from "../../border.js";
import { withLastStatement } from "../check/sandbox.js";
import { type LogLine, printLine } from "../dev/output.js";
import { spawnNode } from "../dev/process.js";
import { TokenIssuer } from "../dev/token-issuer.js";
import { findProgram } from "../server-binary.js";

/** The timeout of each wait for the node. */
export const TIMEOUT_MS = 30_000;

/** The cells in a URL. A test keeps them, since each URL has its own pauses. */
const CELLS = /\{\{\s*row\..*?\}\}/g;

/** Returns the response of a receiver to a row. The status is 200 by default. */
export type Responder = (row: AnyRow) => { status?: number; body?: unknown };

export class TestNode {
  url = "";
  /** The rows that reactions have posted. */
  readonly posts: { reaction: string; row: unknown }[] = [];
  readonly responders = new Map<string, Responder>();
  readonly #folder = mkdtempSync(join(tmpdir(), "everview-test-"));
  readonly issuer = new TokenIssuer(this.#folder);
  #process: ChildProcessWithoutNullStreams | undefined;
  /** The text of the module that the node runs. */
  #module = "";
  readonly #lines = new EventEmitter();
  /** The lines about commands whose rules have failed, until they are asked for. */
  readonly #failures: LogLine[] = [];
  readonly #receiver = createServer(async (request, response) => {
    // A node that is ended breaks its request off.
    const body = (await json(request).catch(() => undefined)) as { data: AnyRow } | undefined;
    if (!body) return void response.end();
    const reaction = decodeURIComponent(`${request.url}`.split("?")[0].slice(1));
    this.posts.push({ reaction, row: body.data });
    const reply = this.responders.get(reaction)?.(body.data);
    response.writeHead(reply?.status ?? 200).end(exactJson(reply?.body));
  });

  get #receiverHost(): string {
    return `127.0.0.1:${(this.#receiver.address() as AddressInfo).port}`;
  }

  /** `tokens` has further lines for that part of the access file. */
  async start(tokens: string): Promise<void> {
    await once(this.#receiver.listen(0, "127.0.0.1"), "listening");
    const options = [
      "--data",
      join(this.#folder, "data"),
      "--access",
      this.issuer.writeAccessFile(tokens),
      "--allow-webhook",
      this.#receiverHost,
    ];
    const { child, url } = spawnNode(findProgram(), options, (line) => {
      if (line.outcome === "failed") this.#failures.push(line);
      else if (!line.level || (!this.url && line.level === "ERROR") || line.message.startsWith("rules: "))
        printLine(line);
      this.#lines.emit(`line ${line.message}`);
    });
    this.#process = child;
    this.url = await url;
  }

  async setClock(time: Date): Promise<void> {
    this.#process?.stdin.write(`${time.toISOString()}\n`);
    await this.#nextLine("the clock is set");
  }

  /** Gives the node a built module whose reactions post their rows to the receiver here, and need no secrets. */
  async release(text: string): Promise<void> {
    const redirected = (app: string) => `export default { ...${app}, reactions: ${app}.reactions && Object.fromEntries(
      Object.entries(${app}.reactions).map(([name, it]) =>
        [name, it.post ? { ...it, post: "http://${this.#receiverHost}/" + encodeURIComponent(name)
            + (it.post.match(${CELLS}) ?? []).map((cell) => "?" + cell).join(""),
          body: it.body && { data: "{{row}}", body: it.body }, method: null, headers: null, signing_key: null,
          rate: null, url_rate: null } : it])) };`;
    const body = withLastStatement(text, redirected);
    await this.request("/app", { method: "PUT", body });
    this.#module = body;
  }

  /** Returns sentences about the first events that views could not apply. Only a dry run has the reasons. */
  async quarantined(): Promise<string[]> {
    if (JSON.parse(await this.request("/status")).refused === 0) return [];
    const { refused } = JSON.parse(await this.request("/app/dry-run", { method: "POST", body: this.#module }));
    return (refused as { position: number; view: string; before: string }[]).map(
      ({ position, view, before }) => `the view \`${view}\` cannot apply event ${position}: ${before}`,
    );
  }

  /** Returns the message and place of an exception in the rules, which the response to a user lacks. */
  async exception(command: string, stream: string): Promise<string> {
    for (;;) {
      const at = this.#failures.findIndex((line) => line.command === command && line.stream === stream);
      if (at >= 0) return String(this.#failures.splice(at, 1)[0].reason);
      await this.#nextLine("a command was not accepted");
    }
  }

  /** Returns the text of a response, by default to the developer. Throws the node's error, with its `code`. */
  async request(path: string, init?: { method: string; body: string }, token?: string): Promise<string> {
    const headers = {
      "content-type": "application/json",
      authorization: token ? `Bearer ${token}` : this.issuer.developer(),
    };
    const response = await fetch(this.url + path, { ...init, headers, signal: AbortSignal.timeout(TIMEOUT_MS) });
    if (response.ok) return response.text();
    const { code, detail, field, issues } = await response.json();
    throw Object.assign(coded(code, detail), field !== undefined && { field }, issues && { issues });
  }

  async close(): Promise<void> {
    if (this.#process?.kill("SIGKILL")) await once(this.#process, "close");
    this.#receiver.close().closeAllConnections();
    rmSync(this.#folder, { recursive: true, force: true, maxRetries: 5 });
  }

  #nextLine(message: string): Promise<unknown> {
    return once(this.#lines, `line ${message}`, { signal: AbortSignal.timeout(TIMEOUT_MS) });
  }
}
