//! Finds the code that `Everview` never runs. The package has it in a further part that only `init`
//! imports, so bundlers leave it out for programs without an `Engine` of their own.

use std::collections::BTreeSet;

use anyhow::Result;
use wasmparser::{ElementItems, ExternalKind, Operator, Parser, Payload, TypeRef};

use crate::project;

/// The file with the type through which an `Everview` uses its engine. It has the members in quotes.
const HOSTED: &str = "crates/wasm/npm/src/engine/hosted-engine.ts";

/// The exported functions that only programs call, after `init`.
const SELDOM_FUNCTIONS: [&str; 1] = ["guessMapping"];

/// Returns the start and end of each function that is reached only by these, or by other members of `Engine`.
pub(super) fn functions(module: &[u8]) -> Result<Vec<(usize, usize)>> {
    let hosted = project::read(HOSTED)?;
    let members: BTreeSet<&str> = hosted.split('"').skip(1).step_by(2).chain(["new"]).collect();
    let mut reached = Vec::new();
    let mut bodies = Vec::new();
    for payload in Parser::new(0).parse_all(module) {
        match payload? {
            Payload::ImportSection(imports) => {
                for import in imports.into_imports() {
                    bodies.extend(matches!(import?.ty, TypeRef::Func(_)).then_some(None));
                }
            }
            Payload::ExportSection(exports) => {
                for export in exports {
                    let export = export?;
                    let is_used = export
                        .name
                        .strip_prefix("engine_")
                        .map_or(!SELDOM_FUNCTIONS.contains(&export.name), |member| {
                            members.contains(member)
                        });
                    reached.extend(
                        (is_used && export.kind == ExternalKind::Func).then_some(export.index),
                    );
                }
            }
            // Any function in the table may be called through a pointer.
            Payload::ElementSection(elements) => {
                for element in elements {
                    if let ElementItems::Functions(functions) = element?.items {
                        reached.extend(functions.into_iter().collect::<Result<Vec<_>, _>>()?);
                    }
                }
            }
            Payload::CodeSectionEntry(body) => bodies.push(Some(body)),
            _ => {}
        }
    }
    while let Some(function) = reached.pop() {
        let Some(body) = bodies[function as usize].take() else { continue };
        for operator in body.get_operators_reader()? {
            if let Operator::Call { function_index } | Operator::ReturnCall { function_index } =
                operator?
            {
                reached.push(function_index);
            }
        }
    }
    Ok(bodies.iter().flatten().map(|body| (body.range().start, body.range().end)).collect())
}
