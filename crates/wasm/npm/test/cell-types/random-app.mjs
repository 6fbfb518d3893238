// Makes an application and events that fit its schemas, from a seed. It knows only enough of types to write SQL that
// mostly runs: each expression has a family, which says nothing about NULL, literals or shapes.

import * as v from "valibot";
import * as z from "zod";

const FAMILIES = ["number", "text", "flag", "json"];

/** In a form, `$family` stands for an expression of that family, and `$same` for one of the result's. */
const forms = (text) => text.split(/;\s+/);
const CONSTANTS = {
  number: forms("0; 2; 1.5; 3.0"),
  text: forms("'a'; 'b'"),
  flag: forms("TRUE; FALSE"),
  json: ["json('[]')"],
};
const OF_ANY_FAMILY = forms(`coalesce($same, $same); CASE WHEN $flag THEN $same END; nullif($same, $same);
  CASE WHEN $flag THEN $same ELSE $same END; CASE WHEN $flag THEN $same WHEN $flag THEN $same ELSE $same END`);
const SCALARS = {
  number: forms(`$number + $number; $number * 2; $number / 3; $number / 4; $number % 2; - $number; abs($number);
    round($number, 1); floor($number); length($text); CAST($number AS INTEGER); greatest($number, $number);
    json_array_length($json); instr($text, 'a'); sign($number)`),
  text: forms(`$text || $number; upper($text); concat($text, $flag); concat_ws($text, $text); substr($text, 2);
    CAST($number AS TEXT); least($text, $text); split_part($text, 'a', 2); $json ->> 0; $json ->> '$.a';
    date('2026-01-02') + length($text)`),
  flag: forms(`$text = $text; $text <> 'a'; $number < $number; $number = 2; $text IS NULL; $number IS NOT NULL;
    $json IS NOT NULL; NOT $flag; $flag AND $flag; $flag OR $flag; $text IN ('a', $text); $text NOT IN ('b');
    $text LIKE 'a%'; $number BETWEEN 1 AND $number; $text IS DISTINCT FROM $text`),
  json: forms(`json($json); json_array($number, $text); json_object('a', $text, 'b', $json); json_quote($text);
    $json -> 'a'; $json -> '$[0]'; json_object(concat($text), $flag)`),
};
const AGGREGATES = {
  number: forms(`COUNT(*); COUNT(DISTINCT $text); SUM($number); AVG($number); MAX($number); median($number);
    stddev($number); var_pop($number); SUM($number) FILTER (WHERE $flag)`),
  text: forms("MIN($text); group_concat($text); MAX($text) FILTER (WHERE $flag)"),
  flag: forms("MAX($flag); COUNT(*) > COUNT($text)"),
  json: forms(`json_group_array($text); json_group_array($json) FILTER (WHERE $flag); json_agg($number);
    json_group_object($text, $json); json_object_agg($text, $flag); json_agg($text) FILTER (WHERE $flag)`),
};
const WINDOWS = forms("LAG($same); LEAD($same, 1, $same); FIRST_VALUE($same); LAST_VALUE($same); MAX($same)");
const NUMBER_WINDOWS = forms("ROW_NUMBER(); RANK(); SUM($number); AVG($number); COUNT($text)");

/** For each family: a schema in either library, and values that fit it. */
const FIELDS = {
  number: [
    [(l) => l.number(), [0, 2, 2.5, -7]],
    [(l) => (l === z ? z.int() : v.pipe(v.number(), v.integer())), [0, 1, 2, 10]],
    [(l) => l.union([l.literal(1), l.literal(2)]), [1, 2]],
  ],
  text: [
    [(l) => l.string(), ["a", "b", "", "[1]", "null"]],
    [(l) => (l.picklist ?? l.enum)(["a", "b", "c"]), ["a", "b", "c"]],
  ],
  flag: [[(l) => l.boolean(), [true, false]]],
  json: [
    [(l) => l.array(l.nullable(l.string())), [[], ["a", null], ["b"]]],
    [(l) => l.object({ a: l.string(), b: l.optional(l.array(l.number())) }), [{ a: "a" }, { a: "b", b: [1] }]],
    [(l) => l.record(l.string(), l.number()), [{}, { a: 1, c: 2 }]],
    [(l) => l.tuple([l.string(), l.number()]), [["a", 1]]],
  ],
};

const columnsOf =
  (...prefixes) =>
  (family) =>
    prefixes.map((prefix) => `${prefix}${family}_`);
const byFamily = (make) => Object.fromEntries(FAMILIES.map((family) => [`${family}_`, make(family)]));

export class RandomApp {
  events = {};
  views = {};
  #samples = {};
  #state;

  constructor(seed) {
    this.#state = seed;
    const library = seed % 2 ? v : z;
    for (const type of ["A", "B", "C"]) {
      const data = this.#record(library);
      const item = this.#record(library);
      const element = library.object(item.fields);
      this.events[type] = library.object({
        ...data.fields,
        items: library.array(element),
        part: library.optional(element),
      });
      this.#samples[type] = () => ({
        ...data.sample(),
        items: Array.from({ length: this.#pick([0, 1, 2]) }, item.sample),
        part: this.#pick([undefined, item.sample()]),
      });
    }
    for (let at = 0; at < 3; at++) this.views[`t${at}`] = this.#table();
    for (let at = 0; at < 9; at++) this.views[`q${at}`] = { sql: this.#query() };
  }

  event(id) {
    const type = this.#pick(Object.keys(this.events));
    const subject = this.#pick(["a", "b", "c", "d", "e"]);
    return { specversion: "1.0", id: `${id}`, source: "/test", type, subject, data: this.#samples[type]() };
  }

  #pick(options) {
    this.#state = (Math.imul(this.#state, 1_664_525) + 1_013_904_223) >>> 0;
    return options[Math.floor((this.#state / 2 ** 32) * options.length)];
  }

  #record(library) {
    const values = {};
    const fields = byFamily((family) => {
      const [schema, fitting] = this.#pick(FIELDS[family]);
      const [wrapper, ...missing] = this.#pick([[], [], [], ["optional", undefined], ["nullable", null]]);
      values[family] = [...fitting, ...missing];
      return wrapper ? library[wrapper](schema(library)) : schema(library);
    });
    return { fields, sample: () => byFamily((family) => this.#pick(values[family])) };
  }

  #fill(form, family, leaves, depth) {
    return form.replace(/\$([a-z]+)/g, (_, of) => this.#expression(of === "same" ? family : of, leaves, depth));
  }

  #expression(family, leaves, depth = this.#pick([0, 0, 1, 1, 2])) {
    if (depth === 0) return this.#pick(this.#pick([...Array(6).fill(leaves(family)), CONSTANTS[family]]));
    const form = this.#pick(this.#pick([SCALARS[family], SCALARS[family], OF_ANY_FAMILY]));
    return `(${this.#fill(form, family, leaves, depth - 1)})`;
  }

  #table() {
    const each = this.#pick([undefined, "data.items"]);
    const own = columnsOf(each ? "item." : "data.");
    const leaves = (family) => [
      ...own(family),
      ...own(family),
      ...columnsOf("data.", "data.part.", "", "previous.")(family),
    ];
    const when = () => this.#pick([undefined, this.#expression("flag", leaves)]);
    const whole = () => ({ set: byFamily((family) => this.#expression(family, own)) });
    const clause = () => {
      const family = this.#pick(FAMILIES);
      const change = this.#pick([
        whole(),
        { set: { [`${family}_`]: this.#expression(family, family === "json" ? own : leaves) } },
        { add: { number_: this.#expression("number", own) }, min: { text_: this.#expression("text", leaves) } },
        { append: { list: { value: this.#expression(family, own), limit: 2 } } },
        { delete: true },
      ]);
      return { when: this.#pick([when(), "text_ IS NOT NULL"]), ...change };
    };
    return {
      key: this.#pick(["subject", `coalesce(${own("text")}, 'a')`]),
      each,
      columns: this.#pick([{}, { number_: { type: "decimal", default: "0" } }, { text_: { default: "'c'" } }]),
      on: { A: { when: when(), ...whole() }, [this.#pick(["B", "B, C", "*"])]: [clause(), clause()] },
    };
  }

  #query() {
    const first = this.#select();
    return this.#pick([first, first, `${first} ${this.#pick(["UNION ALL", "UNION", "EXCEPT"])} ${this.#select()}`]);
  }

  #select() {
    const table = () => this.#pick(["t0", "t1", "t2"]);
    const join = (alias) => {
      const on = this.#pick([`a.text_ = ${alias}.text_`, this.#expression("flag", columnsOf("a.", `${alias}.`))]);
      return `${this.#pick(["", "LEFT", "LEFT", "RIGHT", "FULL"])} JOIN ${table()} ${alias} ON ${on}`;
    };
    const [from, leaves] = this.#pick([
      [`${this.#pick(Object.keys(this.views))} a`, columnsOf("a.")],
      [`${table()} a ${join("b")}`, columnsOf("a.", "b.")],
      [`${table()} a ${join("b")} ${join("c")}`, columnsOf("a.", "b.", "c.")],
      [`${table()} a, json_each(a.json_) e`, (of) => (of === "text" ? ["e.value", "e.key", "e.atom"] : [`a.${of}_`])],
    ]);
    const aggregate = (family, over = leaves) => [this.#fill(this.#pick(AGGREGATES[family]), family, over, 0)];
    const window = (family) => {
      const call = this.#fill(
        this.#pick([...WINDOWS, ...(family === "number" ? NUMBER_WINDOWS : [])]),
        family,
        leaves,
        0,
      );
      return [`${call} OVER (ORDER BY a.number_)`, ...leaves(family)];
    };
    const subquery = (family) => {
      const rest = `FROM ${table()} s ${this.#pick(["", "WHERE s.text_ = a.text_", "WHERE s.number_ < a.number_"])}`;
      if (family === "flag") return [`EXISTS (SELECT 1 ${rest})`, `(a.text_ IN (SELECT s.text_ ${rest}))`];
      return [`(SELECT ${aggregate(family, columnsOf("s."))} ${rest})`, `(SELECT s.${family}_ ${rest})`];
    };
    const [values, end = ""] = this.#pick([
      [leaves],
      [window],
      [subquery],
      [aggregate, "HAVING COUNT(*) >= 0"],
      [aggregate, `GROUP BY a.flag_ HAVING ${this.#expression("flag", aggregate)}`],
      [(family) => (family === "text" ? ["a.text_"] : aggregate(family)), "GROUP BY a.text_"],
    ]);
    const items = FAMILIES.map((family) => `${this.#expression(family, values, this.#pick([0, 0, 1]))} AS ${family}_`);
    return `SELECT ${items.join(", ")} FROM ${from} ${this.#pick(["", `WHERE ${this.#expression("flag", leaves)}`])} ${end}`;
  }
}
