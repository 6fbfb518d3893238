/*! Contains CodeMirror, copyright Marijn Haverbeke and others, under the MIT licence: https://codemirror.net */

// The element `everview-editor`. The page sets its attributes, and hears `input`, `submit` and `compared`.
//
// It has a shadow root, since only there CodeMirror adds its styles in a way that the content security policy allows.

import { acceptCompletion, autocompletion } from "@codemirror/autocomplete";
import { defaultKeymap, history, historyKeymap } from "@codemirror/commands";
import { type Diagnostic, setDiagnostics } from "@codemirror/lint";
import { Annotation, Compartment, Text, Transaction } from "@codemirror/state";
import { EditorView, keymap, type ViewUpdate } from "@codemirror/view";
import { changes, compared, numbers, unfold } from "./changes.js";
import { complete, readNames } from "./completion.js";
import { language } from "./language.js";
import { lines, merge } from "./merge.js";
import { theme } from "./theme.js";

/** Marks a text that the page has set, and so knows. */
const fromPage = Annotation.define<boolean>();

/** Returns the offset of a line and a column in characters, both from 1. */
function offset(doc: Text, line: string, column: string): number {
  const { from, text } = doc.line(Math.max(1, Math.min(Number(line), doc.lines)));
  return from + [...text].slice(0, Number(column) - 1).join("").length;
}

class Editor extends HTMLElement {
  static observedAttributes = ["text", "original", "folds", "marks", "cursor"];

  #view?: EditorView;
  #comparison = new Compartment();

  /** The text. */
  get value(): string {
    return this.#view?.state.doc.toString() ?? "";
  }

  /** The numbers of added and of removed lines. */
  get counts(): number[] {
    const hunks = this.#view?.state.field(changes).hunks ?? [];
    return hunks.reduce(([added, removed], it) => [added + it.toB - it.fromB, removed + it.toA - it.fromA], [0, 0]);
  }

  merge = merge;

  connectedCallback() {
    const root = this.shadowRoot ?? this.attachShadow({ mode: "open" });
    // The browser's own event comes before the editor has the text.
    root.addEventListener("input", (event) => event.stopPropagation());
    const names = () => readNames(this.#get("names"));
    this.#view = new EditorView({
      root,
      parent: root,
      doc: this.#get("text"),
      extensions: [
        keymap.of([
          { key: "Mod-Enter", run: () => this.#tell("submit") },
          { key: "Tab", run: acceptCompletion },
          ...defaultKeymap,
          ...historyKeymap,
        ]),
        history(),
        autocompletion({ icons: false, override: [(context) => complete(context, names())] }),
        this.#comparison.of(this.#compared()),
        [language, changes, numbers, theme, EditorView.lineWrapping],
        EditorView.contentAttributes.of({ "aria-label": this.#get("label"), tabindex: "0" }),
        EditorView.updateListener.of((update) => this.#hear(update)),
      ],
    });
    this.#tell("compared");
    for (const name of ["marks", "cursor"]) this.attributeChangedCallback(name);
  }

  disconnectedCallback() {
    this.#view?.destroy();
    this.#view = undefined;
  }

  attributeChangedCallback(name: string) {
    const view = this.#view;
    if (!view) return;
    const { doc } = view.state;
    if (name === "text") {
      const text = Text.of(lines(this.#get("text")));
      // The first text cannot be undone.
      const annotations = [fromPage.of(true), Transaction.addToHistory.of(doc.length > 0)];
      if (!text.eq(doc)) view.dispatch({ changes: { from: 0, to: doc.length, insert: text }, annotations });
    } else if (name === "marks") {
      const marks = this.#marks(doc);
      const errors = marks.filter(({ severity }) => severity === "error");
      view.dispatch(setDiagnostics(view.state, marks), {
        effects: errors.map(({ from, to }) => unfold.of([from, to])),
      });
    } else if (name === "cursor") {
      const [line, column, takesFocus] = this.#get("cursor").split(" ");
      if (!line) return;
      const anchor = offset(doc, line, column);
      view.dispatch({ selection: { anchor } });
      // On a phone, the result above the editor is to stay in sight.
      const isScrolled = view.scrollDOM.clientHeight < view.scrollDOM.scrollHeight;
      if (takesFocus || isScrolled) view.dispatch({ effects: EditorView.scrollIntoView(anchor, { y: "center" }) });
      if (takesFocus) view.focus();
    } else {
      view.dispatch({ effects: this.#comparison.reconfigure(this.#compared()) });
    }
  }

  #get(attribute: string): string {
    return this.getAttribute(attribute) ?? "";
  }

  #tell(name: string): boolean {
    return this.dispatchEvent(new Event(name, { bubbles: true }));
  }

  #compared() {
    const original = this.getAttribute("original");
    return original === null ? [] : compared.of({ original: lines(original), folds: this.hasAttribute("folds") });
  }

  /** Reads lines with a severity, a line, a column, a length and a message. Without a length, a word is marked. */
  #marks(doc: Text): Diagnostic[] {
    const marks = this.#get("marks").split("\n").filter(Boolean);
    return marks.map((mark) => {
      const [severity, line, column, length, message] = mark.split("\t");
      const from = offset(doc, line, column);
      const word = doc.sliceString(from, doc.lineAt(from).to).match(/^([\p{L}\d_.]+|.)/u)?.[0] ?? "";
      const to = Math.min(from + (Number(length) || word.length), doc.length);
      return { from, to, severity: severity as Diagnostic["severity"], message };
    });
  }

  #hear(update: ViewUpdate) {
    if (update.docChanged && !update.transactions.some((it) => it.annotation(fromPage))) {
      this.#tell("input");
    }
    if (update.startState.field(changes).hunks !== update.state.field(changes).hunks) this.#tell("compared");
  }
}

customElements.define("everview-editor", Editor);
