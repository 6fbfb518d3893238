//! The items that a crate offers, one a line: `PATH: WHAT`.
//!
//! Types are written by their last name, and arguments by their type alone, so that a line changes
//! only if a program can notice. A set that programs take as complete (the fields of a struct
//! literal, the variants of a match, the requirements of a trait) has a line of its own: `only …`.

use std::collections::{BTreeMap, BTreeSet};

use quote::ToTokens;
use syn::punctuated::Punctuated;
use syn::{
    Attribute, Fields, FnArg, GenericParam, Generics, ImplItem, Item, ItemImpl, ItemTrait, Meta,
    ReceiverKind, ReturnType, Signature, Token, TraitItem, Type, TypeParamBound,
};

use super::source::{ModulePath, Source, Target, attributes, is_hidden, is_public};

/// The items of a crate that programs can use.
#[derive(Debug, Default)]
pub(super) struct Offer {
    pub(super) lines: BTreeSet<String>,
    /// The names of types by their aliases.
    pub(super) aliases: BTreeMap<String, String>,
    /// The paths that have `#[doc(hidden)]`.
    pub(super) hidden: BTreeSet<String>,
}

/// The public items of a crate, by module and name, each with the paths that lead to it.
type Paths = BTreeMap<(ModulePath, String), BTreeSet<String>>;

impl Offer {
    /// Returns what a crate offers to programs that call it `name`.
    pub(super) fn of(source: &Source, name: &str) -> Self {
        let mut paths = Paths::new();
        let mut offer = Self::default();
        find(source, &[], name, &mut paths, &mut offer);
        for ((module, item), paths) in &paths {
            for path in paths {
                offer.item(path, source.item(module, item));
                let name = path.rsplit("::").next().unwrap_or(path);
                if name != item {
                    offer.aliases.insert(name.to_owned(), item.clone());
                }
            }
        }
        for (module, block) in source.impls() {
            offer.block(&Finder { source, paths: &paths, module }, block);
        }
        offer
    }

    /// Removes the hidden items, which are public only for our other crates. Those in `listed` stay,
    /// since the old names of released items are hidden too.
    pub(super) fn remove_hidden(&mut self, listed: &BTreeSet<String>) {
        let path_of = |line: &String| line.split(": ").next().unwrap_or_default().to_owned();
        let released: BTreeSet<String> = listed.iter().map(path_of).collect();
        self.lines.retain(|line| {
            let is_hidden =
                line.match_indices(':').any(|(at, _)| self.hidden.contains(&line[..at]));
            !is_hidden || released.contains(&path_of(line))
        });
    }

    fn note_hidden(&mut self, path: &str, attributes: &[Attribute]) {
        if is_hidden(attributes) {
            self.hidden.insert(path.to_owned());
        }
    }

    fn add(&mut self, path: &str, what: &str) {
        self.lines.insert(format!("{path}: {what}"));
    }

    fn item(&mut self, path: &str, item: Option<&Item>) {
        self.note_hidden(path, item.map_or(&[], attributes));
        match item {
            Some(Item::Struct(item)) => {
                self.add(path, &format!("struct{}", generics(&item.generics)));
                self.derived(path, &item.attrs);
                self.fields(path, &item.fields, is_open(&item.attrs));
            }
            Some(Item::Enum(item)) => {
                self.add(path, &format!("enum{}", generics(&item.generics)));
                self.derived(path, &item.attrs);
                for variant in &item.variants {
                    let fields = variant_fields(&variant.fields);
                    self.add(&format!("{path}::{}", variant.ident), &format!("variant{fields}"));
                    self.converted(path, &variant.fields);
                }
                if !is_open(&item.attrs) {
                    self.only(path, item.variants.iter().map(|variant| variant.ident.to_string()));
                }
            }
            Some(Item::Trait(item)) => self.definition(path, item),
            Some(Item::Fn(item)) => match item.attrs.iter().find_map(derive_macro) {
                // Programs name the macro, not its function.
                Some(name) => self.add(path.split("::").next().unwrap_or(path), &name),
                None => self.function(path, &item.sig, ""),
            },
            Some(Item::Const(item)) => self.add(path, &format!("const {}", text(&item.ty))),
            Some(Item::Type(item)) => {
                self.add(path, &format!("type{} = {}", generics(&item.generics), text(&item.ty)));
            }
            _ => self.add(path, "made by a macro"),
        }
    }

    /// Adds a line that says that a set of names is complete.
    fn only(&mut self, path: &str, names: impl Iterator<Item = String>) {
        let names: Vec<String> = names.collect();
        let all = if names.is_empty() { "nothing".to_owned() } else { names.join(", ") };
        self.add(path, &format!("only {all}"));
    }

    fn definition(&mut self, path: &str, item: &ItemTrait) {
        let supertraits = bounds(&item.supertraits);
        self.add(path, &format!("trait{}{supertraits}", generics(&item.generics)));
        let mut required = Vec::new();
        for inner in &item.items {
            let (name, what, is_required) = match inner {
                TraitItem::Fn(inner) => {
                    (&inner.sig.ident, signature(&inner.sig), inner.default.is_none())
                }
                TraitItem::Type(inner) => {
                    let what = format!("type{}", bounds(&inner.bounds));
                    (&inner.ident, what, inner.default.is_none())
                }
                TraitItem::Const(inner) => {
                    (&inner.ident, format!("const {}", text(&inner.ty)), inner.default.is_none())
                }
                _ => continue,
            };
            self.add(&format!("{path}::{name}"), &what);
            if is_required {
                required.push(name.to_string());
            }
        }
        self.only(path, required.into_iter());
    }

    fn function(&mut self, path: &str, function: &Signature, condition: &str) {
        self.add(path, &format!("{}{condition}", signature(function)));
        if function.constness.is_some() {
            self.add(path, "const");
        }
    }

    fn fields(&mut self, path: &str, fields: &Fields, is_open: bool) {
        let mut names = Vec::new();
        for (number, field) in fields.iter().enumerate().filter(|(_, field)| is_public(&field.vis))
        {
            let name = field.ident.as_ref().map_or(number.to_string(), ToString::to_string);
            self.add(&format!("{path}::{name}"), &text(&field.ty));
            names.push(name);
        }
        if !is_open && names.len() == fields.len() {
            self.only(path, names.into_iter());
        }
        self.converted(path, fields);
    }

    /// Adds the traits that a type derives.
    fn derived(&mut self, path: &str, attributes: &[Attribute]) {
        let conditional = attributes.iter().filter(|it| it.path().is_ident("cfg_attr"));
        let conditional = conditional
            .flat_map(|it| it.parse_args_with(Punctuated::<Meta, Token![,]>::parse_terminated));
        for meta in attributes.iter().map(|it| it.meta.clone()).chain(conditional.flatten()) {
            let Some(attribute) = meta.require_list().ok().filter(|it| it.path.is_ident("derive"))
            else {
                continue;
            };
            let list = Punctuated::<syn::Path, Token![,]>::parse_terminated;
            for derived in attribute.parse_args_with(list).into_iter().flatten() {
                let name = text(&derived);
                if name == "Error" {
                    self.add(path, "impl Display");
                }
                self.add(path, &format!("impl {name}"));
            }
        }
    }

    /// Adds the types from which a derived error is converted.
    fn converted(&mut self, path: &str, fields: &Fields) {
        let is_source = |attribute: &Attribute| attribute.path().is_ident("from");
        for field in fields.iter().filter(|field| field.attrs.iter().any(is_source)) {
            self.add(path, &format!("impl From<{}>", text(&field.ty)));
        }
    }

    /// Adds what an `impl` block gives to a public type, or a public trait to other types.
    fn block(&mut self, finder: &Finder<'_>, block: &ItemImpl) {
        let (of, borrowed) = match &*block.self_ty {
            Type::Reference(reference) => (&*reference.elem, " for &"),
            owned => (owned, ""),
        };
        let condition = condition(&block.generics);
        let types = plain_path(of).map_or(Named::Foreign, |path| finder.find(&path));
        let Some((of_trait, _)) = &block.trait_ else {
            for path in types.paths() {
                for item in &block.items {
                    match item {
                        ImplItem::Fn(item) if is_public(&item.vis) => {
                            let path = format!("{path}::{}", item.sig.ident);
                            self.note_hidden(&path, &block.attrs);
                            self.note_hidden(&path, &item.attrs);
                            self.function(&path, &item.sig, &condition);
                        }
                        ImplItem::Const(item) if is_public(&item.vis) => {
                            let what = format!("const {}", text(&item.ty));
                            self.add(&format!("{path}::{}", item.ident), &what);
                        }
                        _ => {}
                    }
                }
            }
            return;
        };
        let names: Vec<String> =
            of_trait.segments.iter().map(|name| name.ident.to_string()).collect();
        match (finder.find(&names), types) {
            (Named::Private, _) | (_, Named::Private) => {}
            _ if finder.has_private(&text(of_trait)) => {}
            (_, Named::Public(types)) => {
                let what = format!("impl {}{borrowed}{condition}", text(of_trait));
                for path in types {
                    self.add(path, &what);
                }
            }
            (Named::Public(traits), Named::Foreign) => {
                let what = format!("impl for {}{condition}", text(&block.self_ty));
                for path in traits {
                    self.add(path, &what);
                }
            }
            (Named::Foreign, Named::Foreign) => {}
        }
    }
}

/// Finds the public items of a module. Adds those of other crates to the offer at once.
fn find(source: &Source, module: &[String], path: &str, found: &mut Paths, offer: &mut Offer) {
    offer.hidden.extend(source.hidden_names(module).map(|name| format!("{path}::{name}")));
    for (name, origin) in source.foreign_exports(module) {
        offer.add(&format!("{path}::{name}"), &format!("use {origin}"));
    }
    let mut add = |target: Target, path: String| match target {
        Target::Module(module) => find(source, &module, &path, found, offer),
        Target::Item(module, name) => {
            found.entry((module, name)).or_default().insert(path);
        }
        Target::Elsewhere => {}
    };
    for item in source.items(module) {
        let (visibility, name) = match item {
            Item::Const(item) => (&item.vis, &item.ident),
            Item::Enum(item) => (&item.vis, &item.ident),
            Item::Fn(item) => (&item.vis, &item.sig.ident),
            Item::Mod(item) => (&item.vis, &item.ident),
            Item::Struct(item) => (&item.vis, &item.ident),
            Item::Trait(item) => (&item.vis, &item.ident),
            Item::Type(item) => (&item.vis, &item.ident),
            _ => continue,
        };
        if !is_public(visibility) {
            continue;
        }
        let name = name.to_string();
        let path = format!("{path}::{name}");
        let own = Target::Item(module.to_vec(), name.clone());
        let target = match item {
            Item::Mod(_) => Target::Module([module, &[name]].concat()),
            // An alias offers everything that its type does.
            Item::Type(alias) => plain_path(&alias.ty)
                .map(|path| source.resolve(module, &path))
                .filter(|named| *named != Target::Elsewhere)
                .unwrap_or(own),
            _ => own,
        };
        add(target, path);
    }
    for (name, target) in source.exports(module) {
        add(target, format!("{path}::{name}"));
    }
}

/// Resolves names in a module.
struct Finder<'a> {
    source: &'a Source,
    paths: &'a Paths,
    module: &'a [String],
}

/// The meaning of a name to programs.
enum Named<'a> {
    /// An item with these public paths.
    Public(&'a BTreeSet<String>),
    /// A private item of the crate.
    Private,
    /// An item of another crate, or a type parameter.
    Foreign,
}

impl<'a> Finder<'a> {
    fn find(&self, path: &[String]) -> Named<'a> {
        match self.source.resolve(self.module, path) {
            Target::Item(module, name) => {
                self.paths.get(&(module, name)).map_or(Named::Private, Named::Public)
            }
            Target::Module(_) | Target::Elsewhere => Named::Foreign,
        }
    }
}

impl Finder<'_> {
    /// Returns true if some code contains a private name, so that no program can write it.
    fn has_private(&self, code: &str) -> bool {
        let names = code.split(|letter: char| !letter.is_alphanumeric() && letter != '_');
        names
            .filter(|name| !name.is_empty())
            .any(|name| matches!(self.find(&[name.to_owned()]), Named::Private))
    }
}

impl Named<'_> {
    fn paths(&self) -> impl Iterator<Item = &String> {
        let paths = if let Self::Public(paths) = self { Some(*paths) } else { None };
        paths.into_iter().flatten()
    }
}

/// Returns the names in a type that is a plain path.
fn plain_path(of: &Type) -> Option<Vec<String>> {
    let Type::Path(path) = of else { return None };
    let names = path.path.segments.iter().map(|name| name.ident.to_string());
    path.qself.is_none().then(|| names.collect())
}

/// Returns the name and the attributes of the derive macro that an attribute declares.
fn derive_macro(attribute: &Attribute) -> Option<String> {
    let list = attribute.meta.require_list().ok()?;
    list.path.is_ident("proc_macro_derive").then(|| format!("derive {}", text(&list.tokens)))
}

/// Returns true if fields or variants may be added later.
fn is_open(attributes: &[Attribute]) -> bool {
    attributes.iter().any(|attribute| attribute.path().is_ident("non_exhaustive"))
}

fn signature(function: &Signature) -> String {
    let arguments = function.inputs.iter().map(|argument| match argument {
        FnArg::Typed(argument) => text(&argument.ty),
        FnArg::Receiver(receiver) => match &receiver.kind {
            ReceiverKind::Value => "self".to_owned(),
            _ => text(receiver),
        },
    });
    let arguments: Vec<String> = arguments.collect();
    let result = match &function.output {
        ReturnType::Default => String::new(),
        ReturnType::Type(_, result) => format!(" -> {}", text(result)),
    };
    let generics = generics(&function.generics);
    format!("fn{generics}({}){result}", arguments.join(", "))
}

fn variant_fields(fields: &Fields) -> String {
    let types = fields.iter().map(|field| match &field.ident {
        Some(name) => format!("{name}: {}", text(&field.ty)),
        None => text(&field.ty),
    });
    let types = types.collect::<Vec<_>>().join(", ");
    match fields {
        Fields::Named(_) => format!(" {{ {types} }}"),
        Fields::Unnamed(_) => format!("({types})"),
        Fields::Unit => String::new(),
    }
}

/// Returns type parameters with their bounds.
fn generics(generics: &Generics) -> String {
    let parameters: Vec<String> = generics.params.iter().map(text).collect();
    let conditions =
        generics.where_clause.as_ref().map_or(String::new(), |clause| format!(" {}", text(clause)));
    let parameters =
        if parameters.is_empty() { String::new() } else { format!("<{}>", parameters.join(", ")) };
    format!("{parameters}{conditions}")
}

/// Returns the conditions on the parameters of an `impl` block.
fn condition(generics: &Generics) -> String {
    let bounded = generics.params.iter().filter_map(|parameter| match parameter {
        GenericParam::Type(parameter) if !parameter.bounds.is_empty() => Some(text(parameter)),
        _ => None,
    });
    let others = generics.where_clause.iter().flat_map(|clause| &clause.predicates).map(text);
    let all: Vec<String> = bounded.chain(others).collect();
    if all.is_empty() { String::new() } else { format!(" where {}", all.join(", ")) }
}

fn bounds(bounds: &Punctuated<TypeParamBound, Token![+]>) -> String {
    if bounds.is_empty() { String::new() } else { format!(": {}", text(bounds)) }
}

/// Returns code on one line, with each type by its last name.
fn text(code: &impl ToTokens) -> String {
    const CLOSER: [(&str, &str); 13] = [
        (" :: ", "::"),
        (":: ", "::"),
        (" <", "<"),
        ("< ", "<"),
        (" >", ">"),
        (" ,", ","),
        (" ;", ";"),
        (" :", ":"),
        ("& ", "&"),
        ("? ", "?"),
        (" (", "("),
        ("( ", "("),
        (" )", ")"),
    ];
    let spaced = code.to_token_stream().to_string();
    let text = CLOSER.iter().fold(spaced, |text, (from, to)| text.replace(from, to));
    let mut short = String::new();
    for part in text.replace("->(", "-> (").split_inclusive("::") {
        short.push_str(part);
        let name = part.strip_suffix("::").unwrap_or_default();
        let start = name.rfind(|letter: char| !letter.is_alphanumeric() && letter != '_');
        let name = &name[start.map_or(0, |at| at + 1)..];
        if name.starts_with(char::is_lowercase) {
            short.truncate(short.len() - name.len() - 2);
        }
    }
    short
}
