// Moves the playhead of an engine. Of the positions that are asked for during a move, only the last one is sought.

export class Seeker {
  /** The position that is sought at the moment. */
  target: number | undefined;
  #moving: Promise<void> | undefined;
  #move: (position: number) => Promise<void>;

  constructor(move: (position: number) => Promise<void>) {
    this.#move = move;
  }

  /** Resolves when the last position that was asked for is reached. */
  seek(position: number): Promise<void> {
    this.target = position;
    this.#moving ??= this.#follow().finally(() => {
      this.#moving = undefined;
      this.target = undefined;
    });
    return this.#moving;
  }

  async #follow(): Promise<void> {
    for (let reached: number | undefined; this.target !== undefined && reached !== this.target; ) {
      reached = this.target;
      await this.#move(reached);
    }
  }
}
