// The changes of a draft against the text in use: its lines between the old ones, and the others folded away.

import { presentableDiff } from "@codemirror/merge";
import { type EditorState, Facet, type Range, StateEffect, StateField } from "@codemirror/state";
import { Decoration, type DecorationSet, EditorView, GutterMarker, gutter, WidgetType } from "@codemirror/view";
import { type Hunk, hunks } from "./merge.js";

/** The lines of the text in use, and whether those that stay are folded. */
export const compared = Facet.define<{ original: string[]; folds: boolean }>();

/** Keeps the lines between two offsets from being folded. */
export const unfold = StateEffect.define<[number, number]>();

/** The lines around a change that are not folded, and the fewest that are. */
const [MARGIN, FOLDED] = [2, 3];

function element(name: string, className: string, text: string): HTMLElement {
  return Object.assign(document.createElement(name), { className, textContent: text });
}

class Removed extends WidgetType {
  constructor(
    readonly number: number,
    readonly text: string,
  ) {
    super();
  }

  override eq(other: Removed) {
    return other.number === this.number && other.text === this.text;
  }

  toDOM() {
    return element("del", "removed", this.text || " ");
  }
}

class Fold extends WidgetType {
  constructor(readonly count: number) {
    super();
  }

  override eq(other: Fold) {
    return other.count === this.count;
  }

  // With keys, moving the cursor into it unfolds it.
  toDOM(view: EditorView) {
    const fold = element("div", "fold", `${this.count} lines that stay the same`);
    fold.onclick = () => {
      const first = view.state.doc.lineAt(view.posAtDOM(fold));
      view.dispatch({ effects: unfold.of([first.from, view.state.doc.line(first.number + this.count - 1).to]) });
    };
    return fold;
  }
}

interface Changes {
  hunks: readonly Hunk[];
  unfolded: [number, number][];
  decorations: DecorationSet;
}

function decorate(state: EditorState, all: readonly Hunk[], unfolded: Changes["unfolded"]): DecorationSet {
  const [{ doc }, [{ original, folds }]] = [state, state.facet(compared)];
  const ranges: Range<Decoration>[] = [];
  // A browser cannot select all of a text that begins or ends with a fold or a removed line.
  const shown = new Set([1, doc.lines]);
  const show = (first: number, last: number) => {
    for (let line = first; line <= last; line += 1) shown.add(line);
  };
  for (const { fromA, toA, fromB, toB } of all) {
    const below = doc.line(Math.min(Math.max(fromB + 1, 2), doc.lines));
    for (let line = fromA; line < toA && below.number > 1; line += 1) {
      ranges.push(
        Decoration.widget({ widget: new Removed(line + 1, original[line]), block: true, side: -1 }).range(below.from),
      );
    }
    for (let line = fromB; line < toB; line += 1) {
      ranges.push(Decoration.line({ class: "added" }).range(doc.line(line + 1).from));
    }
    if (fromA < toA && fromB < toB) {
      const at = doc.line(fromB + 1).from;
      const [old, now] = [original.slice(fromA, toA).join("\n"), doc.sliceString(at, doc.line(toB).to)];
      for (const word of presentableDiff(old, now, { scanLimit: 500 }).filter((it) => it.fromB < it.toB)) {
        ranges.push(Decoration.mark({ class: "word" }).range(at + word.fromB, at + word.toB));
      }
    }
    show(fromB + 1 - MARGIN, toB + MARGIN);
    // The header says which view and event the change is about.
    let header = Math.min(fromB + 1, doc.lines);
    while (header > 1 && !doc.line(header).text.startsWith("[")) header -= 1;
    shown.add(header);
  }
  for (const [from, to] of unfolded) show(doc.lineAt(from).number, doc.lineAt(to).number);
  for (let first = 1, next = 1; folds && all.length > 0 && first <= doc.lines; first = ++next) {
    while (next <= doc.lines && !shown.has(next)) next += 1;
    if (next - first < FOLDED) continue;
    const fold = Decoration.replace({ widget: new Fold(next - first), block: true });
    ranges.push(fold.range(doc.line(first).from, doc.line(next - 1).to));
  }
  return Decoration.set(ranges, true);
}

function compare(state: EditorState, unfolded: Changes["unfolded"], known?: readonly Hunk[]): Changes {
  const original = state.facet(compared)[0]?.original;
  if (!original) return { hunks: [], unfolded: [], decorations: Decoration.none };
  const all = known ?? hunks(original, state.doc.toJSON());
  return { hunks: all, unfolded, decorations: decorate(state, all, unfolded) };
}

export const changes = StateField.define<Changes>({
  create: (state) => compare(state, []),
  update(before, { state, changes, docChanged, reconfigured, effects, selection }) {
    const wanted = effects.flatMap((effect) => (effect.is(unfold) ? [effect.value] : []));
    // Nobody types into lines that are folded.
    const { main } = state.selection;
    before.decorations.between(main.from, main.to, (from, to, { spec }) => {
      if (selection && !docChanged && spec.widget instanceof Fold) wanted.push([from, to]);
    });
    if (!docChanged && !reconfigured && wanted.length === 0) return before;
    const mapped = before.unfolded.map((range) => range.map((at) => changes.mapPos(at)) as [number, number]);
    const unfolded = reconfigured ? wanted : [...mapped, ...wanted];
    return compare(state, unfolded, docChanged || reconfigured ? undefined : before.hunks);
  },
  provide: (field) => EditorView.decorations.from(field, (value) => value.decorations),
});

class Numbers extends GutterMarker {
  constructor(
    override readonly elementClass: string,
    readonly texts: (string | number)[],
  ) {
    super();
  }

  override eq(other: Numbers) {
    return other.texts.join() === this.texts.join();
  }

  override toDOM() {
    const numbers = element("div", "numbers", "");
    numbers.append(...["old", "new", "sign"].map((name, at) => element("span", name, `${this.texts[at]}`)));
    return numbers;
  }
}

/** The number of each line in the text in use and in the draft, and its sign. */
export const numbers = gutter({
  lineMarker({ state }, block) {
    const line = state.doc.lineAt(block.from).number;
    const last = state
      .field(changes)
      .hunks.filter((hunk) => hunk.fromB < line)
      .at(-1);
    if (last && line <= last.toB) return new Numbers("added", ["", line, "+"]);
    return new Numbers("", [last ? line - last.toB + last.toA : line, line, ""]);
  },
  widgetMarker: (_, widget) => (widget instanceof Removed ? new Numbers("removed", [widget.number, "", "−"]) : null),
  lineMarkerChange: (update) => update.startState.field(changes) !== update.state.field(changes),
  initialSpacer: () => new Numbers("", ["", "", ""]),
});
