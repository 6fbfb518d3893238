import type { Live } from "../exports.js";
import type { KeptConnection } from "../keep/keeper.js";
import type { HostedEngine } from "./hosted.js";
import type { PageChange } from "./page.js";

/** An engine with the connection of `live.js`. */
export interface Following extends HostedEngine, Pick<Live, "close" | "serverPosition" | "state"> {
  __connection: KeptConnection & {
    isPartial: boolean | undefined;
    hasOldViews: boolean | undefined;
    hasOldSource: boolean | undefined;
    lacksSnapshot: boolean | undefined;
    outdatedViews: string[];
    findPanic(): string | undefined;
    hold(): void;
    release(isPatient: boolean): void;
    notePage(change: PageChange): void;
    reconnect(): void;
    renew(): void;
    sync(key: string, signal: AbortSignal): Promise<unknown>;
  };
}
