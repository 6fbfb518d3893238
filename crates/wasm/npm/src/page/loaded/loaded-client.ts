// The parts of an `Everview` that work only with its engine, and so load with it.

import { withDerivedVersions } from "../../app/derived-versions.js";
import { AppUsage } from "../../app/outdated.js";
import { requireKnownNames } from "../../app/unknown-names.js";
import { versionNotices } from "../../app/version-ambiguities.js";
import { coded, requireKind, requireOptions } from "../../border.js";
import type { Upcasters, Views } from "../../definitions.js";
import { unsentCount } from "../../keep/unsent-count.js";
import type { Keep } from "../../messages/keep-option.js";
import type { ClientParts } from "../client-parts.js";
import { takeDefinitions } from "../options.js";
import { adopt } from "./adoption.js";
import { Commands } from "./commands.js";
import { planOf } from "./engine-plan.js";
import { InputSender } from "./input-sender.js";
import { openLocalLog, streamOf } from "./local-log.js";
import { takeNews } from "./news.js";
import { Reads } from "./reads.js";
import { type EngineSources, type Running, startEngine } from "./running.js";
import { Seeker } from "./seeker.js";
import { WriteQueue } from "./write-queue.js";

export class LoadedClient {
  readonly client: ClientParts;
  readonly call: Running["call"];
  readonly flush: Running["flush"];
  readonly usage: AppUsage;
  readonly writes = new WriteQueue();
  readonly commands: Commands = new Commands(this);
  readonly inputs: InputSender = new InputSender(this);
  readonly reads: Reads = new Reads(this);
  readonly seeker: Seeker = new Seeker(this);
  #engine: Running;

  private constructor(client: ClientParts, engine: Running) {
    this.client = client;
    this.call = engine.call;
    this.flush = engine.flush;
    this.usage = new AppUsage(Object.keys(client.options.app?.views ?? {}));
    this.#engine = engine;
  }

  /** Starts an engine, and gives it its definitions and its storage. */
  static async open(client: ClientParts, sources: EngineSources): Promise<LoadedClient> {
    const { options, store } = client;
    const { definitions, deciders } = planOf(options, client.definitions, typeof sources.worker === "object");
    const engine = await startEngine(sources, (news) => takeNews(loaded, news));
    const loaded = new LoadedClient(client, engine);
    try {
      await engine.call("open", definitions, deciders);
      requireKnownNames(options.app);
      if (options.local) await openLocalLog(engine, options);
      else if (options.keep)
        await engine.call("keep", options.keep, await unsentCount(options.keep), !!store?.isForgotten);
    } catch (error) {
      engine.end(error as Error);
      throw error;
    }
    return loaded;
  }

  /** Takes the last step of a local log back, or brings it back. */
  step(name: "undo" | "redo"): Promise<boolean> {
    return this.writes.run(() => this.call(name));
  }

  async export(): Promise<ReadableStream<Uint8Array>> {
    return streamOf(await this.writes.run(() => this.call("export")));
  }

  adopt(guest: Keep): Promise<void> {
    return adopt(this, guest);
  }

  async define(given: { views: string | Views; upcasters?: Upcasters | undefined }): Promise<void> {
    requireOptions(given ?? null, { views: "string or object", upcasters: "object" }, "definitions");
    const { text, projectors } = withDerivedVersions(takeDefinitions(given), given.upcasters);
    if (text === undefined || projectors.length > 0) {
      throw coded(
        "argument-invalid",
        "expected a text or an object without functions for `views`: those of `open` stay",
      );
    }
    // The next visit opens with the first definitions, which later rows may not fit.
    this.client.state.queries.stopKeeping();
    const write = () => this.call("define", text);
    // With a local log, it waits in the engine until the earlier writes are stored.
    await this.writes.run(this.client.options.local ? () => this.writes.hold(write()) : write);
  }

  async dismiss(key: string): Promise<void> {
    requireKind(key, "string", "key");
    await this.call("dismiss", key);
  }

  async ignored(): Promise<string[]> {
    return [...(await this.call("ignored")), ...versionNotices(this.client.options.app)];
  }

  /** The writes that wait in the queue then find the engine ended. */
  end(error: Error): void {
    this.#engine.end(error);
    this.inputs.end(error);
  }
}
