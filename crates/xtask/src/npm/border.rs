//! Generates the exports of the npm package, whose functions check their arguments by the types
//! that wasm-bindgen declares.
//!
//! One check for all functions would be less code. But engines compile a function for the arguments
//! it has seen, and one that sees all is slower than many calls.

use anyhow::{Context as _, Result, bail};

/// A parameter of a TypeScript declaration.
#[derive(Debug)]
struct Parameter<'d> {
    name: &'d str,
    /// Its type, without the null of an optional parameter.
    types: &'d str,
    is_optional: bool,
}

/// Returns the text of `exports.js` for the public declarations of a module.
pub(super) fn exports(declarations: &str) -> Result<String> {
    let names = |before| declarations.lines().filter_map(move |line| named(line, before));
    let classes: Vec<_> = names("export class ").collect();
    let shapes: Vec<_> = names("export interface ").chain(names("export type ")).collect();
    let border = Border { classes, shapes };
    let head = "import \"./load.js\";
import { guard, guardClass, held, takeBytes, takeList, takeNumber, takeNumbers, takeString } from \"./border.js\";
import * as bindings from \"./everview_bg.js\";
";
    let bound = format!("const {{ {} }} = bindings;", border.classes.join(", "));
    let mut text = vec![head.to_owned(), bound];
    let mut constructors = Vec::new();
    let mut class = None;
    for line in declarations.lines() {
        if let Some(name) = named(line, "export class ") {
            class = Some(name);
        } else if line == "}" {
            class = None;
        } else if let Some(function) = line.strip_prefix("export function ") {
            let (name, parameters) = signature(function)?;
            let call = border.call(&format!("bindings.{name}"), None, &parameters)?;
            let given = given(&parameters);
            text.push(format!("export function {name}({given}) {{ {call} }}"));
        } else if let Some(class) = class
            && !line.trim().starts_with(['/', '*', '['])
        {
            let line = line.trim().trim_start_matches("private ");
            let is_constructor = line.starts_with("constructor(");
            let part = if is_constructor { &mut constructors } else { &mut text };
            part.push(border.member(class, line)?);
        }
    }
    text.append(&mut constructors);
    let exported = border.classes.iter().map(|name| format!("{name}Guarded as {name}"));
    text.push(format!("export {{ {} }};\n", exported.collect::<Vec<_>>().join(", ")));
    Ok(text.join("\n"))
}

/// The names in the declarations.
struct Border<'d> {
    classes: Vec<&'d str>,
    /// Types that are passed on unchecked, since the module checks them itself.
    shapes: Vec<&'d str>,
}

impl Border<'_> {
    /// Returns the code that guards a member of a class.
    fn member(&self, class: &str, line: &str) -> Result<String> {
        if let Some(property) = line.strip_prefix("readonly ") {
            let (name, _) = property.split_once(':').with_context(|| unknown(line))?;
            return self.guard(class, name, &[]);
        }
        let function = line.strip_prefix("static ");
        let (name, parameters) = signature(function.unwrap_or(line))?;
        let given = given(&parameters);
        if name == "constructor" {
            let values = self.values(&parameters)?.join(", ");
            Ok(format!("const {class}Guarded = guardClass({class}, ({given}) => [{values}]);"))
        } else if function.is_some() {
            let call = self.call("call", None, &parameters)?;
            Ok(format!("guard({class}, \"{name}\", (call) => ({given}) => {{ {call} }});"))
        } else {
            self.guard(class, name, &parameters)
        }
    }

    fn guard(&self, class: &str, name: &str, parameters: &[Parameter<'_>]) -> Result<String> {
        let call = self.call("call", Some(class), parameters)?;
        let given = given(parameters);
        Ok(format!(
            "guard({class}.prototype, \"{name}\", (call) => function ({given}) {{ {call} }});"
        ))
    }

    /// Returns the code that checks the arguments and calls a function, or a method of a class.
    fn call(
        &self,
        function: &str,
        class: Option<&str>,
        parameters: &[Parameter<'_>],
    ) -> Result<String> {
        let values = self.values(parameters)?.join(", ");
        let call = match class {
            Some(_) if values.is_empty() => format!("return {function}.call(this);"),
            Some(_) => format!("return {function}.call(this, {values});"),
            None => format!("return {function}({values});"),
        };
        let objects = parameters.iter().filter(|parameter| self.classes.contains(&parameter.types));
        let objects = objects.map(|parameter| (parameter.name, parameter.types));
        let objects = class.map(|class| ("this", class)).into_iter().chain(objects);
        // The object itself is checked first, so its check is written last.
        Ok(objects.rev().fold(call, |call, (name, class)| {
            format!(
                "held({name} instanceof {class}, {name}, \"{class}\", \"{name}\"); \
                 {name}.isWorking = true; try {{ {call} }} finally {{ {name}.isWorking = false; }}"
            )
        }))
    }

    /// Returns the code that checks each argument.
    fn values(&self, parameters: &[Parameter<'_>]) -> Result<Vec<String>> {
        let value = |&Parameter { name, types, is_optional }: &Parameter<'_>| {
            let take = match types {
                "string" => "takeString",
                "number" => "takeNumber",
                "Uint8Array" | "Uint8Array | number[]" => "takeBytes",
                "Float64Array | number[]" => "takeNumbers",
                _ if self.classes.contains(&types) || self.shapes.contains(&types) => {
                    return Ok(name.to_owned());
                }
                _ if types.strip_suffix("[]").is_some_and(|each| self.shapes.contains(&each)) => {
                    "takeList"
                }
                _ => bail!("nothing looks at whether `{name}` is {types}: border.ts has to"),
            };
            let taken = format!("{take}({name}, \"{name}\")");
            Ok(if is_optional { format!("{name} == null ? {name} : {taken}") } else { taken })
        };
        parameters.iter().map(value).collect()
    }
}

/// Returns the name that a line declares.
pub(super) fn named<'d>(line: &'d str, before: &str) -> Option<&'d str> {
    line.strip_prefix(before)?.split([' ', '<']).next()
}

/// Returns the name and the parameters of a function.
fn signature(function: &str) -> Result<(&str, Vec<Parameter<'_>>)> {
    let (name, rest) = function.split_once('(').with_context(|| unknown(function))?;
    let (parameters, _) = rest.split_once(')').with_context(|| unknown(function))?;
    let parameter = |text| {
        let (name, types) = str::split_once(text, ": ").with_context(|| unknown(function))?;
        let is_optional = name.ends_with('?') || types.contains(" | null");
        let types = types.split(" | null").next().unwrap_or_default();
        Ok(Parameter { name: name.trim_end_matches('?'), types, is_optional })
    };
    let parameters = parameters.split(", ").filter(|text| !text.is_empty()).map(parameter);
    Ok((name, parameters.collect::<Result<_>>()?))
}

fn given(parameters: &[Parameter<'_>]) -> String {
    parameters.iter().map(|parameter| parameter.name).collect::<Vec<_>>().join(", ")
}

fn unknown(line: &str) -> String {
    format!("wasm-bindgen declares something that is no function or property: {line}")
}

#[cfg(test)]
mod tests {
    use super::exports;

    const DECLARATIONS: &str = "
export interface Query {
    view: string;
}

/**
 * An engine.
 */
export class Engine {
    free(): void;
    [Symbol.dispose](): void;
    /**
     * Compares (two).
     */
    diff(query: Query, other: Engine, to: number | null | undefined): string;
    static restore(bytes: Uint8Array | number[]): Engine;
    constructor(text?: string | null);
    readonly head: number;
}

export function guess(text: string): Query | undefined;
";

    #[test]
    fn every_function_looks_at_what_it_is_given() {
        let text = exports(DECLARATIONS).unwrap();
        let has = |line: &str| assert!(text.lines().any(|each| each == line), "{line}\n{text}");
        has(
            "const EngineGuarded = guardClass(Engine, (text) => [text == null ? text : takeString(text, \"text\")]);",
        );
        has(
            "guard(Engine, \"restore\", (call) => (bytes) => { return call(takeBytes(bytes, \"bytes\")); });",
        );
        has("export function guess(text) { return bindings.guess(takeString(text, \"text\")); }");
        has("export { EngineGuarded as Engine };");
        for method in ["free", "diff", "head"] {
            assert!(
                text.contains(&format!("guard(Engine.prototype, \"{method}\"")),
                "{method}\n{text}"
            );
        }
        assert!(
            text.contains(
                "call.call(this, query, other, to == null ? to : takeNumber(to, \"to\"))"
            )
        );
    }

    #[test]
    fn a_type_that_nothing_looks_at_stops_the_build() {
        let problem = exports("export function guess(map: Map): void;").unwrap_err();
        assert!(problem.to_string().contains("whether `map` is Map"), "{problem}");
    }
}
