import type { UndoState } from "../messages/offline-state.js";

/** The state that a server renders. */
export const NO_UNDO: UndoState = Object.freeze({ canUndo: false, canRedo: false });

const states = new WeakMap<object, UndoState>();

/** Returns the same object until something has changed. */
export function undoStateOf(source: UndoState): UndoState {
  const { canUndo, canRedo } = source;
  const before = states.get(source) ?? NO_UNDO;
  const now = before.canUndo === canUndo && before.canRedo === canRedo ? before : Object.freeze({ canUndo, canRedo });
  states.set(source, now);
  return now;
}
