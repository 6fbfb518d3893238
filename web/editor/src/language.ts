// The colours of definitions: TOML or JSON, and the SQL in their texts or by itself.

import { HighlightStyle, StreamLanguage, type StringStream, syntaxHighlighting } from "@codemirror/language";
import { tags } from "@lezer/highlight";

const words = (text: string) => text.split(" ");

export const KEYWORDS = words(
  "ALL AND AS ASC BETWEEN BY CASE CAST DESC DISTINCT ELSE END EXCEPT EXISTS FALSE FILTER FROM FULL GROUP HAVING IN " +
    "INNER INTERSECT IS JOIN LEFT LIKE LIMIT NOT NULL OFFSET ON OR ORDER OVER PARTITION SELECT THEN TRUE UNION " +
    "VALUES WHEN WHERE WITH",
);

export const FUNCTIONS = words(
  "abs ceil coalesce concat concat_ws date datetime day floor greatest hour instr least left length " +
    "json json_array json_array_length json_each json_extract json_object " +
    "lower ltrim minute mod month nullif replace right round rtrim second sign strftime substr timezone trim unixepoch upper year",
);

export const AGGREGATES = words(
  "AVG COUNT GROUP_CONCAT JSON_GROUP_ARRAY JSON_GROUP_OBJECT MAX MEDIAN MIN PERCENTILE_CONT STDDEV SUM VARIANCE",
);

/** The place of the reader in the text. */
export interface Place {
  /** The quotes that end the text around it, if it is in one. */
  quotes: string;
  /** True if that text is a name, as in `on."a.b"`. */
  isName: boolean;
  isInHeader: boolean;
  hasBegun: boolean;
}

/** Stands for the quotes around a query that is written by itself. No line has them. */
export const BARE_SQL = "\n\n";

export const start = (): Place => ({ quotes: "", isName: false, isInHeader: false, hasBegun: false });

/** Reads the next token, and returns its kind. */
export function token(stream: StringStream, place: Place): string | null {
  if (stream.sol()) {
    place.isInHeader = false;
    if (place.quotes.length === 1) place.quotes = "";
  }
  if (stream.eatSpace()) return null;
  if (!place.hasBegun && stream.match(/^(select\b|with\b|--)/i, false)) place.quotes = BARE_SQL;
  place.hasBegun = true;
  if (place.quotes) return inText(stream, place);
  if (stream.match(/^#.*/)) return "comment";
  if (
    !stream.string.slice(0, stream.pos).trim() &&
    stream.match(/^\[\[?(views\.|upcasters\.|reactions\.|tables\.|events\.|(?=\w))/)
  ) {
    place.isInHeader = true;
    return "punctuation";
  }
  const isName = Boolean(stream.match(/^("(\\.|[^"\\])*"|'[^']*')\s*[.=:]/, false));
  if (stream.match(/^("""|'''|"|')/)) {
    place.quotes = stream.current();
    place.isName = isName || place.isInHeader;
    return "punctuation";
  }
  if (place.isInHeader) return stream.match(/^[^\]"'#]+/) ? "strong" : (stream.next() ?? "") && "punctuation";
  if (stream.match(/^(\d+|true|false)\b/)) return "number";
  if (!stream.match(/^[\w-]+/)) stream.next();
  return null;
}

function inText(stream: StringStream, place: Place): string | null {
  if (stream.match(place.quotes)) {
    place.quotes = "";
    return "punctuation";
  }
  if (place.quotes.startsWith('"') && stream.match(/^\\./)) return null;
  if (place.isName) {
    stream.next();
    return place.isInHeader ? "strong" : null;
  }
  if (stream.match(place.quotes === '"' ? /^'(\\.|[^'"\\])*'/ : /^'[^']*'/)) return "string";
  if (stream.match(/^\d+(\.\d+)?\b/)) return "number";
  if (!stream.match(/^[\p{L}_][\p{L}\d_.]*/u)) {
    stream.next();
    return null;
  }
  const word = stream.current();
  const isCall = stream.peek() === "(" && [...FUNCTIONS, ...AGGREGATES].some((it) => same(it, word));
  return isCall || KEYWORDS.includes(word.toUpperCase()) ? "keyword" : null;
}

const same = (one: string, other: string) => one.toLowerCase() === other.toLowerCase();

const mixed = (colour: string, share: number) => `color-mix(in oklab, var(${colour}) ${share}%, var(--ink))`;

export const language = [
  StreamLanguage.define({ startState: start, token, languageData: { commentTokens: { line: "#" } } }),
  syntaxHighlighting(
    HighlightStyle.define([
      { tag: tags.keyword, color: mixed("--here", 80), fontWeight: "600" },
      { tag: tags.string, color: mixed("--ok", 72) },
      { tag: tags.number, color: mixed("--changed-edge", 66) },
      { tag: [tags.punctuation, tags.comment], color: "var(--faint, var(--ink-3))" },
      { tag: tags.strong, fontWeight: "700" },
    ]),
  ),
];
