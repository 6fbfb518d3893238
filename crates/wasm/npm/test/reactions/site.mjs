// A node with reactions, and the receiver of its webhooks.

import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { isDeepStrictEqual } from "node:util";

import { listen, until } from "../network.mjs";
import { event, Server } from "../server.mjs";

export const PAST = "2020-01-01T00:00:00Z";
export const FUTURE = "2999-01-01T00:00:00Z";

/** In place of a response, the connection breaks. */
export const LOST = Symbol("lost");

export const TASKS = { key: "subject", on: { Opened: { set: { due: "data.due" } }, Closed: { delete: true } } };

export const opened = (subject, due) => event(randomUUID(), "Opened", subject, { due });
export const closed = (subject) => event(randomUUID(), "Closed", subject, {});

export class Site {
  folder = mkdtempSync(join(tmpdir(), "everview-"));
  requests = [];
  /** Returns the `status`, `headers` and `body` or `bytes` for a request, or `LOST`. */
  respond = () => ({});

  /** `settings` gets the site, and returns the `secrets`, `env` and `options` of its node. */
  static async open(context, settings = () => ({})) {
    const site = new Site();
    const [url, close] = await listen(async (incoming, response) => {
      const { method, url, headers } = incoming;
      const request = { method, url, headers, body: await text(incoming), time: performance.now() };
      site.requests.push(request);
      const answer = await site.respond(request);
      if (answer === LOST) return incoming.socket.destroy();
      response.writeHead(answer.status ?? 200, answer.headers).end(answer.bytes ?? JSON.stringify(answer.body));
    });
    site.url = url;
    site.host = new URL(url).host;
    const { secrets = "", env, options = [] } = settings(site);
    site.server = new Server(
      "--allow-webhook",
      site.host,
      "--reaction-secrets",
      site.file("secrets", secrets),
      ...options,
    );
    site.server.env = env;
    context.after(async () => {
      close();
      await site.server.end();
      rmSync(site.folder, { recursive: true });
    });
    await site.server.start();
    return site;
  }

  file(name, content) {
    writeFileSync(join(this.folder, name), content);
    return join(this.folder, name);
  }

  /** The subjects of the rows that it got. */
  get subjects() {
    return this.requests.map(({ body }) => JSON.parse(body).data.subject);
  }

  async ask(method, path, body) {
    const response = await fetch(this.server.url + path, { method, body });
    assert.ok(response.ok, await response.clone().text());
    return response.json();
  }

  async events() {
    const lines = await (await fetch(`${this.server.url}/events`)).text();
    return lines
      .trim()
      .split("\n")
      .map((line) => JSON.parse(line));
  }

  /** Returns definitions whose reactions post the view `tasks` here, unless they say otherwise. */
  definitions(reactions, views = { tasks: TASKS }) {
    const all = Object.entries(reactions).map(([name, it]) => [name, { view: "tasks", post: this.url, ...it }]);
    return JSON.stringify({ views, reactions: Object.fromEntries(all) });
  }

  define(reactions, views) {
    return this.ask("PUT", "/definitions", this.definitions(reactions, views));
  }

  async restart() {
    await this.server.kill();
    await this.server.start();
  }

  /** Waits until a reaction has these members, and returns it. */
  async has(name, expected) {
    let found;
    const isReached = async () => {
      found = (await this.ask("GET", "/reactions")).reactions.find((it) => it.name === name);
      return isDeepStrictEqual(found, { ...found, ...expected });
    };
    await until(isReached, 30_000).catch(() => assert.deepEqual(found, { ...found, ...expected }));
    return found;
  }

  hasNotice(pattern) {
    return until(async () => pattern.test((await this.ask("GET", "/views")).notices.join()));
  }
}

/** Returns a module whose rules store what `on_response` and `on_failure` get. */
export function moduleOf(site, { views, ...options } = {}, decide = "(_, data) => [{ type: 'Told', data }]") {
  const parts = site.definitions({ r: { on_response: "Tell", on_failure: "Tell", ...options } }, views);
  const decider = `{ source: "/", initial() {}, evolve() {}, decide: { Tell: ${decide} } }`;
  return `export default { ...${parts}, deciders: [${decider}] }`;
}

export const release = (site, options, decide) => site.ask("PUT", "/app", moduleOf(site, options, decide));

export const told = async (site) => (await site.events()).filter(({ type }) => type === "Told").map(({ data }) => data);
