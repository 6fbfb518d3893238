import type { HostedEngine } from "../engine/hosted-engine.js";
import type { Live } from "../exports.js";
import type { SyncConnection } from "../keep/offline-sync.js";
import type { PageChange } from "../messages/calls.js";

/** An engine with the connection of `live.js`. */
export interface FollowingEngine extends HostedEngine, Pick<Live, "close" | "serverPosition" | "state"> {
  __connection: SyncConnection & {
    isLoading: boolean | undefined;
    isPartial: boolean | undefined;
    isReloading: boolean;
    hasOldViews: boolean | undefined;
    lacksLatest: boolean | undefined;
    lacksPast: boolean | undefined;
    lacksSnapshot: boolean | undefined;
    outdatedViews: string[];
    refusedPage: string | undefined;
    findPanic(): string | undefined;
    hold(): void;
    loadPast(blocks?: number): void;
    release(isPatient: boolean): void;
    notePage(change: PageChange): void;
    notices(): string[];
    reconnect(): void;
    renew(): void;
    sync(key: string, signal: AbortSignal): Promise<unknown>;
  };
}
