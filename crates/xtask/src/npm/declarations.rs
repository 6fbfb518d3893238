//! Divides what wasm-bindgen declares between programs and the package's own scripts.
//!
//! A function, class or type whose doc comment has the line `@internal` is only for these scripts.

use super::border::named;

/// The declarations of a module.
#[derive(Debug, Default)]
pub(super) struct Declarations {
    /// The text of `exports.d.ts`.
    pub(super) public: String,
    internal: String,
}

impl Declarations {
    pub(super) fn split(text: &str) -> Self {
        let mut all = Self::default();
        let mut declaration = String::new();
        let mut is_internal = false;
        let mut is_in_body = false;
        for line in text.split_inclusive('\n') {
            let code = line.trim_end();
            is_internal |= code == " * @internal";
            is_in_body = if is_in_body { !code.starts_with('}') } else { code.ends_with('{') };
            declaration.push_str(line);
            let is_comment = code.starts_with("/**") || code.starts_with(" *");
            if !is_comment && !is_in_body {
                let part = if is_internal { &mut all.internal } else { &mut all.public };
                part.push_str(&std::mem::take(&mut declaration));
                is_internal = false;
            }
        }
        all
    }

    /// Returns the text of `everview_bg.d.ts`.
    pub(super) fn of_bindings(&self) -> String {
        let kinds = ["export class ", "export interface ", "export type "];
        let name = |line| kinds.iter().find_map(|kind| named(line, kind));
        let mut names: Vec<_> = self.public.lines().filter_map(name).collect();
        // An interface may add to a class or to another interface.
        names.sort_unstable();
        names.dedup();
        let names = names.join(", ");
        let internal = self.internal.replace(": any", ": unknown").replace("<any>", "<unknown>");
        // Returned bytes are copies, so their buffer is not shared.
        let internal = internal.replace("): Uint8Array", "): Uint8Array<ArrayBuffer>");
        // The scripts know an engine only by some of its members, since a page downloads no others.
        let internal = internal.replace("engine: Engine", r#"engine: Pick<Engine, "confirmed">"#);
        format!(
            "/// <reference lib=\"esnext.disposable\" />
import type {{ {names} }} from \"./exports.js\";

/** Sets the exports of the WebAssembly module that the bindings call. */
export function __wbg_set_wasm(exports: object): void;
{internal}"
        )
    }
}

#[cfg(test)]
mod tests {
    use super::Declarations;

    const PUBLIC: &str = "/**
 * An engine.
 */
export class Engine {
    free(): void;
}
";

    const INTERNAL: &str = "/**
 * Decides.
 *
 * @internal
 */
export class Follower {
    /**
     * Lets time pass.
     */
    tick(engine: Engine, value: any): Stage;
}
/**
 * @internal
 */
export type Stage = \"done\";
";

    #[test]
    fn programs_get_nothing_that_is_internal() {
        let last = "export function start(): void;\n";
        let declarations = Declarations::split(&[PUBLIC, INTERNAL, last].concat());
        assert_eq!(declarations.public, [PUBLIC, last].concat());
        let bindings = declarations.of_bindings();
        for line in [
            "import type { Engine } from \"./exports.js\";",
            "    tick(engine: Pick<Engine, \"confirmed\">, value: unknown): Stage;",
            "export type Stage = \"done\";",
        ] {
            assert!(bindings.lines().any(|each| each == line), "{line}\n{bindings}");
        }
    }
}
