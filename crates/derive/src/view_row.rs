//! `#[derive(ViewRow)]`.

use proc_macro2::TokenStream;
use quote::quote;
use syn::ext::IdentExt as _;
use syn::{Data, DataStruct, DeriveInput, Error, Field, Fields, LitStr, Result};

use crate::serde_options::{serde_text, serde_words};

/// The longest tuple that is a key.
const MAX_KEY_FIELDS: usize = 6;

pub(crate) fn derive(input: &DeriveInput) -> Result<TokenStream> {
    let view = view_name(input)?;
    let key = key_fields(input)?;
    let columns = key.iter().map(|field| column_name(input, field));
    let types = key.iter().map(|field| &field.ty);
    let fields: Vec<_> = key.iter().map(|field| &field.ident).collect();
    let column_types = column_types(input)?;
    let ident = &input.ident;
    let (parameters, arguments, bounds) = input.generics.split_for_impl();
    Ok(quote! {
        #[automatically_derived]
        impl #parameters ::everview::views::ViewRow for #ident #arguments #bounds {
            const VIEW: &'static str = #view;
            const KEY: &'static [&'static str] = &[#(#columns),*];
            const COLUMN_TYPES: &'static [(&'static str, ::everview::views::ColumnType)] = &[#(#column_types),*];

            type Key = (#(#types,)*);

            fn row_key(&self) -> Self::Key {
                (#(::core::clone::Clone::clone(&self.#fields),)*)
            }

            fn set_row_key(&mut self, key: Self::Key) {
                (#(self.#fields,)*) = key;
            }
        }
    })
}

fn view_name(input: &DeriveInput) -> Result<LitStr> {
    let mut name = None;
    for attribute in input.attrs.iter().filter(|attribute| attribute.path().is_ident("view")) {
        attribute.parse_nested_meta(|option| {
            if !option.path.is_ident("name") {
                return Err(option.error("expected `name = \"…\"`"));
            }
            name = Some(option.value()?.parse()?);
            Ok(())
        })?;
    }
    name.ok_or_else(|| Error::new_spanned(&input.ident, "name its view: `#[view(name = \"…\")]`"))
}

fn named_fields(input: &DeriveInput) -> Result<impl Iterator<Item = &Field>> {
    let Data::Struct(DataStruct { fields: Fields::Named(fields), .. }) = &input.data else {
        return Err(Error::new_spanned(&input.ident, "expected a struct with named fields"));
    };
    Ok(fields.named.iter())
}

fn is_key(field: &Field) -> bool {
    field.attrs.iter().any(|it| it.path().is_ident("key"))
}

/// Returns a pair of a column and its type for each field with `#[view(type = "…")]`.
fn column_types(input: &DeriveInput) -> Result<Vec<TokenStream>> {
    let mut pairs = Vec::new();
    for field in named_fields(input)? {
        let column = column_name(input, field);
        for attribute in field.attrs.iter().filter(|it| it.path().is_ident("view")) {
            attribute.parse_nested_meta(|option| {
                if !option.path.is_ident("type") {
                    return Err(option.error("expected `type = \"…\"`"));
                }
                let name: LitStr = option.value()?.parse()?;
                let variant = match &*name.value() {
                    _ if is_key(field) => return Err(option.error("a key cannot declare a type: use an integer, `everview::Decimal` or `everview::Timestamp`")),
                    "decimal" => quote!(Decimal),
                    "integer" => quote!(Integer),
                    "time" => quote!(Time),
                    _ => return Err(Error::new_spanned(name, "expected decimal, integer or time")),
                };
                pairs.push(quote!((#column, ::everview::views::ColumnType::#variant)));
                Ok(())
            })?;
        }
    }
    Ok(pairs)
}

fn key_fields(input: &DeriveInput) -> Result<Vec<&Field>> {
    let key: Vec<_> = named_fields(input)?.filter(|field| is_key(field)).collect();
    if key.is_empty() || MAX_KEY_FIELDS < key.len() {
        let problem =
            format!("expected `#[key]` before 1 to {MAX_KEY_FIELDS} fields, found {}", key.len());
        return Err(Error::new_spanned(&input.ident, problem));
    }
    let is_harmless =
        |word: &syn::Ident| ["rename", "alias", "default"].iter().any(|it| word == it);
    if let Some(word) =
        key.iter().flat_map(|field| serde_words(&field.attrs)).find(|it| !is_harmless(it))
    {
        let problem = format!("remove `{word}`: a key is written as its type writes itself");
        return Err(Error::new_spanned(word, problem));
    }
    Ok(key)
}

/// Returns the name that serde gives a field.
fn column_name(input: &DeriveInput, field: &Field) -> String {
    let name = field.ident.as_ref().map_or_default(|ident| ident.unraw().to_string());
    let with_first = |word: &str, change: fn(&char) -> char| {
        let mut letters = word.chars();
        letters.next().iter().map(change).chain(letters).collect::<String>()
    };
    let pascal: String =
        name.split('_').map(|word| with_first(word, char::to_ascii_uppercase)).collect();
    let by_rule = match serde_text(&input.attrs, "rename_all").as_deref() {
        Some("UPPERCASE" | "SCREAMING_SNAKE_CASE") => name.to_ascii_uppercase(),
        Some("PascalCase") => pascal,
        Some("camelCase") => with_first(&pascal, char::to_ascii_lowercase),
        Some("kebab-case") => name.replace('_', "-"),
        Some("SCREAMING-KEBAB-CASE") => name.to_ascii_uppercase().replace('_', "-"),
        _ => name,
    };
    serde_text(&field.attrs, "rename").unwrap_or(by_rule)
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_row_without_a_view_or_a_key_does_not_compile() {
        for (source, problem) in [
            ("struct R { #[key] a: u8 }", "name its view"),
            (r#"#[view(name = "v")] struct R { a: u8 }"#, "expected `#[key]`"),
            (
                r#"#[view(name = "v")] struct R { #[key] a: u8, #[view(type = "money")] b: B }"#,
                "expected decimal",
            ),
            (
                r#"#[view(name = "v")] struct R { #[key] #[view(type = "time")] a: A }"#,
                "a key cannot",
            ),
            (r#"#[view(name = "v")] enum R { A }"#, "expected a struct"),
            (
                r#"#[view(name = "v")] struct R { #[key] #[serde(flatten)] a: A }"#,
                "remove `flatten`",
            ),
        ] {
            let error = super::derive(&syn::parse_str(source).unwrap()).unwrap_err().to_string();
            assert!(error.contains(problem), "{source}: {error}");
        }
    }
}
