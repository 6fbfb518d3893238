//! The part of a definitions file with the upcasters.

use alloc::borrow::ToOwned as _;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use everview_core::{Split, Upcaster};
use toml_writer::{ToTomlKey as _, ToTomlValue as _};

use super::tree::{TreeNode, UnplacedError};
use super::write::write_texts;

const UPCASTER: [&str; 7] = ["to", "version", "rename", "split", "default", "compute", "remove"];

pub(super) fn read(place: &str, node: &TreeNode<'_>) -> Result<Upcaster, UnplacedError> {
    let fields = node.fields(&UPCASTER)?;
    let splits = |node| splits(&format!("{place}.split"), node);
    Ok(Upcaster {
        to: fields.need("to")?.text()?,
        version: fields.text("version")?,
        rename: fields.pairs("rename")?,
        split: fields.get("split").map_or_else(|| Ok(Vec::new()), splits)?,
        default: fields.pairs("default")?,
        compute: fields.pairs("compute")?,
        remove: fields.get("remove").map_or_else(|| Ok(Vec::new()), TreeNode::texts)?,
    })
}

fn splits(place: &str, node: &TreeNode<'_>) -> Result<Vec<(String, Split)>, UnplacedError> {
    let split = |(field, node): (&str, &TreeNode<'_>)| {
        let fields = node.fields(&["by", "into"])?;
        let by = fields.need("by")?.text()?;
        let into = fields.need("into")?.texts()?;
        let wrong =
            |part, problem| Err(UnplacedError::meaning(format!("{place}.{field}.{part}"), problem));
        match (&*by, &*into) {
            ("", _) => wrong("by", "expected the text between the parts"),
            (_, []) => wrong("into", "expected the names of the parts"),
            _ => Ok((field.to_owned(), Split { by, into })),
        }
    };
    node.entries()?.map(split).collect()
}

pub(super) fn write(from: &str, upcaster: &Upcaster, lines: &mut Vec<String>) {
    lines.push(format!("[upcasters.{}]", from.to_toml_key()));
    lines.push(format!("to = {}", upcaster.to.to_toml_value()));
    if let Some(version) = &upcaster.version {
        lines.push(format!("version = {}", version.to_toml_value()));
    }
    write_texts("rename", &upcaster.rename, lines);
    for (field, Split { by, into }) in &upcaster.split {
        let by = by.to_toml_value();
        let into = into.to_toml_value();
        lines.push(format!("split.{} = {{ by = {by}, into = {into} }}", field.to_toml_key()));
    }
    write_texts("default", &upcaster.default, lines);
    write_texts("compute", &upcaster.compute, lines);
    if !upcaster.remove.is_empty() {
        lines.push(format!("remove = {}", upcaster.remove.to_toml_value()));
    }
}
