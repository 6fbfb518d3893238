// The storage of `keep`, for what the page reads and writes without its engine: first rows and early commands.

import { EncryptedStore, placeOf } from "../keep/encrypted-store.js";
import { noteClosing } from "../keep/forget.js";
import type { CommandHandover } from "../keep/handover.js";
import type { Keep } from "../messages/keep-option.js";
import { RowCache } from "../query/row-cache.js";
import type { PageSide } from "../start.js";

export class PageStore {
  readonly rows: RowCache;
  /** True once `forget` has deleted the storage. An engine that loads later must not create it again. */
  isForgotten = false;
  #store: Promise<EncryptedStore>;
  #handover: CommandHandover;

  /** Rows are kept for the text of some definitions. */
  constructor(keep: Keep, definitions: string, pageSide: () => PageSide, handover: CommandHandover) {
    this.#store = EncryptedStore.open(keep, (error) => {
      this.isForgotten = "code" in error && error.code === "keep-forgotten";
    });
    this.rows = new RowCache(this.#store, definitions, pageSide);
    this.#handover = handover;
    handover.keep(placeOf(keep).user, this.#store);
  }

  /** Closes the storage after the last writes, for which `forget` waits. */
  close(): void {
    noteClosing(Promise.all([this.#store, this.rows.flush(), this.#handover.end()]).then(([store]) => store.close()));
  }
}
