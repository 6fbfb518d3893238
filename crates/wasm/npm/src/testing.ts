// `everview/testing`: tests an application on a real node, with a clock that only the test moves, or on a backend in memory.

import { setTimeout as pause } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { withIssues } from "./app/command-invalid.js";
import { dataJson, parseExact } from "./app/exact-json.js";
import { eventChecker } from "./app/schema.js";
import { isRowEvent, type RowEvent } from "./app/source-tables.js";
import type { AnyRow, CommandData, CommandName, RowOf, Sent, TypesOf, Unknown, ViewName } from "./app/typing.js";
import { latestVersion, versionedType } from "./app/versions.js";
import type { App, EventOf } from "./app.js";
import { coded, type OptionKinds, requireKind, requireOptions } from "./border.js";
import { type BuildOutput, bundler } from "./cli/build.js";
import { loadInSandbox } from "./cli/check/sandbox.js";
import { type Responder, TestNode, TIMEOUT_MS } from "./cli/testing/node.js";
import { type EventInput, newId } from "./events.js";
import { Everview } from "./everview.node.js";

export { type CommandInvalidError, isCommandInvalid } from "./app/command-invalid.js";
export { TestBackend } from "./cli/testing/backend.js";
export type { FieldIssue } from "./messages/field-issue.js";

/** The maximum number of jobs that `work` lists for a reaction. */
const MAX_WORK = 1_000;

/** The permissions and claims of a user. */
export interface TestLogin {
  /** By default `user` if the application has slices, and else `writer`. */
  role?: "user" | "viewer" | "writer" | "operator" | "admin";
  /** The groups in their token. */
  groups?: readonly string[];
  /** The claims that rules get as `user.claims`. */
  claims?: Readonly<Record<string, unknown>>;
}

const TEST_LOGIN: OptionKinds<TestLogin> = {
  role: '"user" or "viewer" or "writer" or "operator" or "admin"',
  groups: "array",
  claims: "object",
};

export interface TestOptions {
  /** The time at which the clock stands first. By default, it is the start of 2026 in UTC. */
  time?: Date | string;
  /** The users who have more than a name. Any other name is a user too. */
  users?: Readonly<Record<string, TestLogin>>;
}

/** An event with its stream. */
export type TestEvent<Module> = EventOf<
  0 extends 1 & Module ? undefined : Module extends { events: infer Events } ? Events : undefined
> & { stream: string };

interface ListedReaction {
  name: string;
  work: (OpenWork & { next_attempt?: string })[];
  problem: string | null;
  pause: string | null;
}

/** The work of a reaction that is not done yet. */
export interface OpenWork {
  reaction: string;
  row: AnyRow;
  /** The time at which it is due, as an ISO text. */
  due: string | null;
  /** Present if it has failed or is held. */
  reason?: string;
}

type Types<Module> = 0 extends 1 & Module ? Unknown : TypesOf<Module>;

/** Somebody who uses the application. */
export interface TestUser<Module> {
  /**
   * Sends a command, and returns its events. With `version`, it comes from an older page.
   *
   * Throws as `Everview.send` does. An exception of a rule has its message and line.
   */
  send<Name extends string>(
    type: CommandName<Types<Module>, Name>,
    stream: string,
    ...rest: Sent<CommandData<Types<Module>, Name>, undefined>
  ): Promise<TestEvent<Module>[]>;
  send(type: string, stream: string, data: unknown, options: { version: number }): Promise<TestEvent<Module>[]>;
  /** Returns the rows that their page shows. Of a public view, they can read all. */
  rows<Name extends string>(view: ViewName<Types<Module>, Name>): Promise<RowOf<Types<Module>, Name>[]>;
}

/** An application on a node of its own. Each call resolves when all work that is due has been done. */
export class TestApp<Module = Unknown> {
  #node = new TestNode();
  #app: App = {};
  #built: BuildOutput = { errors: [] };
  #users: NonNullable<TestOptions["users"]>;
  #time = new Date(0);
  /** The times at which open work is due or retried. */
  #deadlines: number[] = [];
  readonly #warnings = new Set<string>();

  private constructor({ users = {} }: TestOptions) {
    this.#users = users;
  }

  /**
   * Builds the module in a file, and starts a node with it and an empty log. `open<typeof app>` gives it the types.
   *
   * Throws `app-invalid` with the errors of `npx everview build`.
   */
  static async open<Module = Unknown>(file: string | URL, options: TestOptions = {}): Promise<TestApp<Module>> {
    requireKind(file, "string or URL", "file");
    requireOptions(options, { time: "string or Date", users: "object" });
    for (const [name, login] of Object.entries(options.users ?? {})) requireOptions(login ?? null, TEST_LOGIN, name);
    const test = new TestApp<Module>(options);
    const logins = Object.values(test.#users);
    const claims = [...new Set(logins.flatMap((login) => Object.keys(login.claims ?? {})))];
    const groups = logins.some((login) => login.groups) ? 'claims.groups = "groups"\n' : "";
    try {
      await test.#node.start(`${groups}claims.deciders = ${JSON.stringify(claims)}\n`);
      await test.setTime(options.time ?? "2026-01-01T00:00:00Z");
      await test.release(file);
    } catch (error) {
      await test.close();
      throw error;
    }
    return test;
  }

  /** The rows that reactions have posted so far. None has left this machine. */
  get posts(): { reaction: string; row: unknown }[] {
    return [...this.#node.posts];
  }

  /** Sets how the receiver of a reaction responds from now on. */
  respond(reaction: string, responder: Responder): void {
    requireKind(responder, "function", "responder");
    if (!this.#app.reactions?.[reaction]?.post)
      throw coded("argument-invalid", `expected a reaction with \`post\`, found \`${reaction}\``);
    this.#node.responders.set(reaction, responder);
  }

  /**
   * Replaces the module by another version. The log stays.
   *
   * A `TestApp` keeps the types of the definition that you opened. For the new ones, write
   * `app as unknown as TestApp<typeof v2>`.
   */
  async release(file: string | URL): Promise<void> {
    requireKind(file, "string or URL", "file");
    const built = await build(typeof file === "string" ? file : fileURLToPath(file.href));
    await this.#node.release(built.text);
    this.#app = loadInSandbox(built.text).app;
    this.#built = built;
    await this.work();
  }

  /**
   * Appends events without asking the rules. Throws for one that does not fit the application's `events`.
   *
   * The events get the first decider's `source`, and are caused by `developer`. For another sender or owner, send a
   * command instead.
   */
  async given(...events: (TestEvent<Module> | RowEvent<Module>)[]): Promise<void> {
    const { events: schemas, deciders, tables } = this.#app;
    const all = (events as TestEvent<Unknown>[]).map((event) => {
      requireOptions(event ?? null, { type: "string", stream: "string", data: "any" }, "event");
      const { type, stream, data = {} } = event;
      if (schemas && !isRowEvent(type, tables)) eventChecker(schemas)(type, parseExact(dataJson(data)));
      const source = deciders?.[0]?.source ?? "/test";
      return { specversion: "1.0", id: newId(), source, type, subject: stream, time: this.#time, data };
    });
    if (all.length > 0) await this.#node.request("/events", { method: "POST", body: dataJson(all) });
    await this.work();
    // These are no errors, since a test may be about stale rows.
    for (const warning of await this.#node.quarantined()) {
      if (!this.#warnings.has(warning)) console.warn(`everview: ${warning}`);
      this.#warnings.add(warning);
    }
  }

  /** Returns the user with a name. */
  as(name: string): TestUser<Module> {
    requireKind(name, "string", "name");
    const token = () => {
      const { role = this.#app.slices ? "user" : "writer", groups = [], claims } = this.#users[name] ?? {};
      return this.#node.issuer.token(name, role, { ...claims, groups });
    };
    const send = async (type: string, stream: string, data: unknown = {}, options?: { version: number }) => {
      requireKind(type, "string", "type");
      requireKind(stream, "string", "stream");
      requireOptions(options, { version: "number" });
      const version = options?.version ?? latestVersion(type, this.#app.conversions);
      return this.#send(versionedType(type, version), stream, data, token());
    };
    const isPublic = (view: string) => Object({ ...this.#app.tables, ...this.#app.views }[view]).public === true;
    return {
      send,
      rows: (view: string) => (isPublic(view) ? this.rows(view as never) : this.#rows(view, token())),
    } as TestUser<Module>;
  }

  /**
   * Returns the rows of a view over all events.
   *
   * Of a public view, these are the rows that any visitor can read. Neither this nor a user's `rows` can read views
   * that are functions.
   */
  rows<Name extends string>(view: ViewName<Types<Module>, Name>): Promise<RowOf<Types<Module>, Name>[]> {
    return this.#rows(view, this.#node.issuer.token("developer", "admin")) as never;
  }

  /**
   * Sets the clock. It stops at each deadline and retry on the way, so that work is done at its own time.
   *
   * To see a recurring job after an outage, give it a time in the past.
   */
  async setTime(time: Date | string): Promise<void> {
    requireKind(time, "string or Date", "time");
    const target = new Date(time).getTime();
    if (Number.isNaN(target)) throw coded("argument-invalid", `expected a time, found ${time}`);
    await this.work();
    do {
      const deadlines = this.#deadlines.filter((due) => due > this.#time.getTime());
      this.#time = new Date(Math.min(target, ...deadlines));
      await this.#node.setClock(this.#time);
      await this.work();
    } while (this.#time.getTime() < target);
  }

  /** Moves the clock on. */
  async advance(by: { [Unit in "days" | "hours" | "minutes" | "seconds"]?: number | undefined }): Promise<void> {
    requireOptions(by ?? null, { days: "number", hours: "number", minutes: "number", seconds: "number" }, "by");
    const { days = 0, hours = 0, minutes = 0, seconds = 0 } = by;
    return this.setTime(new Date(this.#time.getTime() + 1_000 * (seconds + 60 * (minutes + 60 * (hours + 24 * days)))));
  }

  /** Returns the work of reactions that is due later, has failed or is held. */
  async work(): Promise<OpenWork[]> {
    const timeout = AbortSignal.timeout(TIMEOUT_MS);
    for (let before: string | undefined; this.#app.reactions; await pause(1)) {
      const text = await this.#node.request(`/reactions?limit=${MAX_WORK}`);
      const jobs = (JSON.parse(text).reactions as ListedReaction[]).flatMap(({ name, work, problem, pause }) =>
        work.map(({ row, due = null, reason = problem ?? pause, next_attempt }) => ({
          open: { reaction: name, row, due, ...(reason && { reason }) },
          time: Math.max(...[due, next_attempt].map((time) => (time ? Date.parse(time) : -Infinity))),
          willRun: !reason || (next_attempt && !problem && !pause),
        })),
      );
      this.#deadlines = jobs.map(({ time }) => time);
      const busy = jobs.find(({ time, willRun }) => willRun && time <= this.#time.getTime())?.open;
      // The events of work that has just ended may make more.
      if (!busy && text === before) return jobs.map(({ open }) => open);
      if (timeout.aborted) throw coded("aborted", `the reactions have not come to rest: ${JSON.stringify(busy)}`);
      before = text;
    }
    return [];
  }

  /** Ends the node, and deletes its log. */
  close(): Promise<void> {
    return this.#node.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #send(type: string, stream: string, data: unknown, token: string): Promise<unknown[]> {
    const path = `/commands/${encodeURIComponent(type)}?${new URLSearchParams({ stream })}`;
    const response = await this.#node
      .request(path, { method: "POST", body: dataJson(data) }, token)
      .catch(async (error) => {
        if (error.code === "command-invalid") throw withIssues(error, type);
        throw error.code === "command-undecided" ? coded(error.code, await this.#node.exception(type, stream)) : error;
      });
    const { positions } = JSON.parse(response);
    await this.work();
    if (positions.length === 0) return [];
    const lines = (await this.#node.request(`/events?after=${positions[0] - 1}`)).split("\n", positions.length);
    return lines
      .map((line) => parseExact(line) as EventInput)
      .map(({ type, subject, data }) => ({ type, stream: subject, data }));
  }

  async #rows(view: string, token: string): Promise<AnyRow[]> {
    const { text = "", pageViews } = this.#built;
    // The states of the module in the sandbox would not equal a test's own objects, which have other prototypes.
    const module = pageViews?.includes(view) ? await import(`data:text/javascript,${encodeURIComponent(text)}`) : {};
    const page = await Everview.open({ app: module.default, worker: false });
    try {
      await page.follow(this.#node.url, { token });
      return await page.query({ view });
    } finally {
      page.close();
    }
  }
}

async function build(file: string): Promise<BuildOutput & { text: string }> {
  let built: BuildOutput = { errors: [] };
  const builder = await bundler(file, "everview-test.js", (result) => {
    built = result;
  });
  // Its errors are in `built`.
  await builder.rebuild().catch(() => undefined);
  await builder.dispose();
  if (built.text === undefined) throw coded("app-invalid", built.errors.join("\n"));
  return { ...built, text: built.text };
}
