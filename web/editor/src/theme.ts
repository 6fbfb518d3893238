// The look of the editor, from the tokens of the page.

import { EditorView } from "@codemirror/view";

const floating = {
  border: "0",
  borderRadius: "var(--r)",
  background: "var(--paper)",
  color: "var(--ink)",
  boxShadow: "var(--lift), 0 0 0 1px var(--rule)",
};

const underlined = (colour: string) => ({
  backgroundImage: "none",
  paddingBottom: "0",
  textDecoration: `underline wavy 1.5px var(${colour})`,
  textDecorationSkipInk: "none",
  textUnderlineOffset: "3px",
});

// The page sets `--old: none` for a single column of numbers.
export const theme = EditorView.theme({
  "&": { flex: "1", minWidth: "0", color: "var(--ink)" },
  "&.cm-focused": { outline: "none" },
  ".cm-scroller": { font: "var(--code, var(--table)) / 20px var(--mono)" },
  ".cm-content": { padding: "10px 0", caretColor: "var(--ink)" },
  ".cm-line, del": { display: "block", padding: "0 var(--s2) 0 0", textDecoration: "none" },
  ".cm-gutters": {
    border: "0",
    background: "linear-gradient(270deg, var(--paper) 22px, var(--desk) 0)",
    color: "var(--ink-3)",
  },
  ".numbers": { display: "flex", fontSize: "var(--note)", textAlign: "right" },
  ".numbers span": { boxSizing: "border-box", minWidth: "34px", paddingRight: "8px" },
  ".numbers .old": { display: "var(--old, block)" },
  ".removed .old": { display: "block" },
  ".removed .new": { display: "var(--old, block)" },
  ".numbers .sign": {
    minWidth: "22px",
    marginLeft: "auto",
    paddingRight: "6px",
    color: "var(--ink)",
    fontWeight: "700",
  },
  ".added": { "--faint": "var(--ink-2)", background: "color-mix(in srgb, var(--changed) 45%, var(--paper))" },
  ".removed": { background: "var(--well)", color: "var(--ink-2)" },
  ".cm-gutterElement.added": { boxShadow: "inset 3px 0 var(--changed-edge)", color: "var(--ink-2)" },
  ".cm-gutterElement.removed": { boxShadow: "inset 3px 0 var(--edge)" },
  ".word": { background: "var(--changed)", boxShadow: "inset 0 -1.5px var(--changed-edge)" },
  ".fold": {
    display: "flex",
    alignItems: "center",
    gap: "6px",
    height: "30px",
    paddingRight: "var(--s4)",
    font: "var(--note) var(--sans)",
    color: "var(--ink-3)",
    cursor: "pointer",
  },
  ".fold:hover": { color: "var(--ink)" },
  ".fold::before": {
    content: '""',
    width: "5px",
    height: "5px",
    margin: "-4px 3px 0 1px",
    border: "solid",
    borderWidth: "0 1.5px 1.5px 0",
    rotate: "45deg",
  },
  ".fold::after": { content: '""', flex: "1", borderTop: "1px dashed var(--rule)" },
  ".cm-lintRange-error": underlined("--down"),
  ".cm-lintRange-warning": underlined("--warn"),
  ".cm-lintRange-info": {
    backgroundImage: "none",
    padding: "0",
    borderRadius: "3px",
    boxShadow: "0 0 0 1.5px var(--here)",
  },
  ".cm-lintPoint::after": { borderBottomColor: "var(--down)" },
  ".cm-diagnostic": { maxWidth: "48ch", border: "0", padding: "6px 10px", font: "var(--table) / 1.45 var(--sans)" },
  ".cm-tooltip": floating,
  ".cm-tooltip.cm-tooltip-autocomplete > ul": { padding: "var(--s1)", font: "var(--table) / 20px var(--mono)" },
  ".cm-tooltip.cm-tooltip-autocomplete > ul > li": { display: "flex", padding: "2px 8px", borderRadius: "4px" },
  ".cm-tooltip.cm-tooltip-autocomplete > ul > li[aria-selected]": {
    background: "var(--here-soft)",
    color: "var(--ink)",
  },
  ".cm-completionMatchedText": { textDecoration: "none", fontWeight: "700" },
  ".cm-completionDetail": {
    marginLeft: "auto",
    paddingLeft: "var(--s5)",
    font: "var(--note) / 20px var(--sans)",
    color: "var(--ink-2)",
  },
});
