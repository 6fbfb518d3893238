//! The source of a crate: its modules, and the meaning of a name in each of them.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use anyhow::{Context as _, Result};
use syn::{Attribute, Item, ItemImpl, UseTree, Visibility};

/// The names that lead to a module; empty for the crate itself.
pub(super) type ModulePath = Vec<String>;

const GLOB: &str = "*";

/// The parsed source of a crate.
#[derive(Default)]
pub(super) struct Source {
    modules: BTreeMap<ModulePath, ParsedModule>,
    /// The top modules that are other crates.
    dependencies: Vec<String>,
}

/// A module without its tests.
#[derive(Default)]
struct ParsedModule {
    items: Vec<Item>,
    /// The imports of its `use` declarations, by their names in this module.
    imports: BTreeMap<String, Import>,
    /// The paths whose items it re-exports with `*`.
    globs: Vec<Vec<String>>,
}

struct Import {
    path: Vec<String>,
    is_public: bool,
    is_hidden: bool,
}

/// The target of a path.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Target {
    Module(ModulePath),
    /// An item of a module.
    Item(ModulePath, String),
    /// An item of another crate.
    Elsewhere,
}

impl Source {
    /// Reads a crate from its folder.
    pub(super) fn read(folder: &Path) -> Result<Self> {
        let mut source = Self::default();
        source.read_file(Vec::new(), &folder.join("src/lib.rs"), &folder.join("src"))?;
        Ok(source)
    }

    /// Adds a crate whose items this one re-exports. It counts as a private module, so an item that has
    /// moved there is still compared field by field.
    pub(super) fn add_dependency(&mut self, library: &str, folder: &Path) -> Result<()> {
        self.dependencies.push(library.to_owned());
        self.read_file(vec![library.to_owned()], &folder.join("src/lib.rs"), &folder.join("src"))
    }

    /// Parses a crate that is one file.
    #[cfg(test)]
    pub(super) fn of_text(text: &str) -> Self {
        let mut source = Self::default();
        let parsed = syn::parse_file(text).unwrap_or_else(|error| panic!("{error} in {text}"));
        source
            .add(Vec::new(), parsed.items, Path::new(""))
            .unwrap_or_else(|error| panic!("{error}"));
        source
    }

    /// Reads a file; the modules that it declares are in `folder`.
    fn read_file(&mut self, path: ModulePath, file: &Path, folder: &Path) -> Result<()> {
        let shown = file.display();
        let text = fs::read_to_string(file).with_context(|| format!("cannot read {shown}"))?;
        let parsed = syn::parse_file(&text).with_context(|| format!("{shown} is not Rust"))?;
        self.add(path, parsed.items, folder)
    }

    fn add(&mut self, path: ModulePath, items: Vec<Item>, folder: &Path) -> Result<()> {
        let mut module = ParsedModule::default();
        for item in items.into_iter().filter(|item| !is_test(attributes(item))) {
            match item {
                Item::Mod(child) => {
                    let name = child.ident.to_string();
                    let child_path = [&path[..], std::slice::from_ref(&name)].concat();
                    let inside = folder.join(&name);
                    if let Some((_, items)) = child.content.clone() {
                        self.add(child_path, items, &inside)?;
                    } else {
                        let file = folder.join(format!("{name}.rs"));
                        self.read_file(child_path, &file, &inside)?;
                    }
                    module.items.push(Item::Mod(child));
                }
                Item::Use(used) => {
                    let is_public = is_public(&used.vis);
                    let is_hidden = is_hidden(&used.attrs);
                    import(&used.tree, &mut Vec::new(), &mut |name, path| {
                        if name != GLOB {
                            module.imports.insert(name, Import { path, is_public, is_hidden });
                        } else if is_public {
                            module.globs.push(path);
                        }
                    });
                }
                item => module.items.push(item),
            }
        }
        self.modules.insert(path, module);
        Ok(())
    }

    /// Returns the items of a module.
    pub(super) fn items(&self, module: &[String]) -> &[Item] {
        self.modules.get(module).map_or(&[], |module| &module.items)
    }

    /// Returns an item of a module by its name.
    pub(super) fn item(&self, module: &[String], name: &str) -> Option<&Item> {
        self.items(module).iter().find(|item| item_name(item).as_deref() == Some(name))
    }

    /// Returns what a module re-exports, each with its name there.
    pub(super) fn exports(&self, module: &[String]) -> impl Iterator<Item = (&str, Target)> {
        let imports = self.modules.get(module).into_iter().flat_map(|module| &module.imports);
        let public = imports.filter(|(_, import)| import.is_public);
        public.map(|(name, import)| (name.as_str(), self.resolve(module, &import.path)))
    }

    /// Returns what a module re-exports from other crates: each name, or `*`, with its path there.
    pub(super) fn foreign_exports(&self, module: &[String]) -> Vec<(&str, String)> {
        let Some(parsed) = self.modules.get(module) else { return Vec::new() };
        let public = parsed.imports.iter().filter(|(_, import)| import.is_public);
        let named = public.map(|(name, import)| (name.as_str(), &import.path));
        let all = named.chain(parsed.globs.iter().map(|path| (GLOB, path)));
        let foreign = all.filter(|(_, path)| self.resolve(module, path) == Target::Elsewhere);
        foreign.map(|(name, path)| (name, path.join("::"))).collect()
    }

    /// Returns the names in a module that have `#[doc(hidden)]`.
    pub(super) fn hidden_names(&self, module: &[String]) -> impl Iterator<Item = String> {
        let imports = self.modules.get(module).into_iter().flat_map(|module| &module.imports);
        let imported = imports.filter(|(_, it)| it.is_hidden).map(|(name, _)| name.clone());
        let items = self.items(module).iter().filter(|item| is_hidden(attributes(item)));
        imported.chain(items.filter_map(|item| match item {
            Item::Mod(child) => Some(child.ident.to_string()),
            _ => item_name(item),
        }))
    }

    /// Returns all `impl` blocks, each with its module.
    pub(super) fn impls(&self) -> impl Iterator<Item = (&[String], &ItemImpl)> {
        self.modules.iter().flat_map(|(path, module)| {
            module.items.iter().filter_map(move |item| match item {
                Item::Impl(block) => Some((path.as_slice(), block)),
                _ => None,
            })
        })
    }

    /// Returns the target of a path in a module.
    pub(super) fn resolve(&self, module: &[String], path: &[String]) -> Target {
        let Some((first, rest)) = path.split_first() else {
            return Target::Module(module.to_vec());
        };
        let is_in_dependency = module.first().is_some_and(|top| self.dependencies.contains(top));
        match first.as_str() {
            "crate" => self.resolve(&module[..usize::from(is_in_dependency)], rest),
            name if self.dependencies.contains(first) => self.resolve(&[name.to_owned()], rest),
            "self" => self.resolve(module, rest),
            "super" => self.resolve(&module[..module.len().saturating_sub(1)], rest),
            name => self.find(module, name, rest),
        }
    }

    fn find(&self, module: &[String], name: &str, rest: &[String]) -> Target {
        let child = [module, &[name.to_owned()]].concat();
        if rest.is_empty() && self.item(module, name).is_some() {
            return Target::Item(module.to_vec(), name.to_owned());
        }
        if self.modules.contains_key(&child) {
            return self.resolve(&child, rest);
        }
        let import = self.modules.get(module).and_then(|module| module.imports.get(name));
        // `use name::name` names another crate, and `use name` a macro.
        if import.is_some_and(|import| import.path.first().is_some_and(|first| first == name)) {
            return Target::Elsewhere;
        }
        match import.map(|import| self.resolve(module, &import.path)) {
            Some(Target::Module(path)) => self.resolve(&path, rest),
            Some(target) if rest.is_empty() => target,
            // A macro may define it.
            None if rest.is_empty() && !module.is_empty() && self.has_macros(module) => {
                Target::Item(module.to_vec(), name.to_owned())
            }
            _ => Target::Elsewhere,
        }
    }

    fn has_macros(&self, module: &[String]) -> bool {
        self.items(module)
            .iter()
            .any(|item| matches!(item, Item::Macro(made) if made.ident.is_none()))
    }
}

/// Calls `tell` with the name and the path of each import in a `use` declaration.
fn import(tree: &UseTree, path: &mut Vec<String>, tell: &mut impl FnMut(String, Vec<String>)) {
    let mut leaf = |name: String, as_name: String| {
        let whole = if name == "self" { path.clone() } else { [&path[..], &[name]].concat() };
        tell(as_name, whole);
    };
    match tree {
        UseTree::Name(name) => {
            let name = name.ident.to_string();
            let own = if name == "self" {
                path.last().cloned().unwrap_or_default()
            } else {
                name.clone()
            };
            leaf(name, own);
        }
        UseTree::Rename(renamed) => leaf(renamed.ident.to_string(), renamed.rename.to_string()),
        UseTree::Path(inner) => {
            path.push(inner.ident.to_string());
            import(&inner.tree, path, tell);
            path.pop();
        }
        UseTree::Group(group) => group.items.iter().for_each(|tree| import(tree, path, tell)),
        UseTree::Glob(_) => tell(GLOB.to_owned(), path.clone()),
    }
}

pub(super) fn is_public(visibility: &Visibility) -> bool {
    matches!(visibility, Visibility::Public(_))
}

pub(super) fn is_hidden(attributes: &[Attribute]) -> bool {
    has_attribute(attributes, "doc", "hidden")
}

fn is_test(attributes: &[Attribute]) -> bool {
    has_attribute(attributes, "cfg", "test")
}

fn has_attribute(attributes: &[Attribute], name: &str, argument: &str) -> bool {
    attributes.iter().any(|attribute| {
        attribute.path().is_ident(name)
            && attribute.parse_args::<syn::Path>().is_ok_and(|path| path.is_ident(argument))
    })
}

pub(super) fn attributes(item: &Item) -> &[Attribute] {
    match item {
        Item::Const(item) => &item.attrs,
        Item::Enum(item) => &item.attrs,
        Item::Fn(item) => &item.attrs,
        Item::Impl(item) => &item.attrs,
        Item::Mod(item) => &item.attrs,
        Item::Struct(item) => &item.attrs,
        Item::Trait(item) => &item.attrs,
        Item::Type(item) => &item.attrs,
        Item::Use(item) => &item.attrs,
        _ => &[],
    }
}

fn item_name(item: &Item) -> Option<String> {
    let name = match item {
        Item::Const(item) => &item.ident,
        Item::Enum(item) => &item.ident,
        Item::Fn(item) => &item.sig.ident,
        Item::Static(item) => &item.ident,
        Item::Struct(item) => &item.ident,
        Item::Trait(item) => &item.ident,
        Item::Type(item) => &item.ident,
        _ => return None,
    };
    Some(name.to_string())
}
