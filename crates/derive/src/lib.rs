#![doc = include_str!("../README.md")]

use proc_macro2::{TokenStream, TokenTree};
use quote::{ToTokens as _, quote};
use syn::ext::IdentExt as _;
use syn::{Attribute, Data, DeriveInput, Error, Fields, Ident, LitInt, LitStr, Result, Type};

/// Makes a struct, or each variant of an enum, a command or an event. Its fields are the data, as
/// serde writes them.
///
/// | attribute | type name |
/// |---|---|
/// | none | that of the struct or variant |
/// | `#[message(name = "loan.returned")]` | `loan.returned` |
/// | `#[message(version = 2)]` | the name with `.v2` |
#[proc_macro_derive(Message, attributes(message))]
pub fn message(input: proc_macro::TokenStream) -> proc_macro::TokenStream {
    syn::parse(input)
        .and_then(|input| derive(&input))
        .unwrap_or_else(Error::into_compile_error)
        .into()
}

/// A struct, or a variant with its index.
struct MessageType<'a> {
    ident: &'a Ident,
    index: Option<u32>,
    attributes: &'a [Attribute],
    fields: &'a Fields,
}

fn derive(input: &DeriveInput) -> Result<TokenStream> {
    let serde = quote!(::everview::typed::message);
    let (mut names, mut paths, mut writes, mut reads) = (vec![], vec![], vec![], vec![]);
    for MessageType { ident, index, attributes, fields } in types(input)? {
        let name = type_name(ident, attributes)?;
        if names.contains(&name) {
            return Err(Error::new_spanned(
                ident,
                format!("another variant is named `{name}` too"),
            ));
        }
        let (path, variant, write) = match index {
            Some(index) => (quote!(Self::#ident), quote!(Some(#index)), quote!(write_variant)),
            None => (quote!(Self), quote!(None), quote!(write)),
        };
        if fields.is_empty() {
            writes.push(quote!("{}".into()));
            reads.push(quote!(Ok(#path {})));
        } else {
            // With options for serde, a field may have another name or a default.
            let is_plain = serde_words(&input.attrs).chain(serde_words(attributes)).count() == 0;
            let needed = fields.iter().filter(|_| is_plain).filter_map(needed_field);
            writes.push(quote!(#serde::#write(self)));
            reads.push(quote!(#serde::read(#variant, &[#(#needed),*], data)));
        }
        names.push(name);
        paths.push(path);
    }
    let (ident, (parameters, arguments, bounds)) = (&input.ident, input.generics.split_for_impl());
    Ok(quote! {
        #[automatically_derived]
        impl #parameters ::everview::command::Message for #ident #arguments #bounds {
            const TYPES: &'static [&'static str] = &[#(#names),*];

            fn type_name(&self) -> &'static str {
                match *self { #(#paths { .. } => #names,)* }
            }

            fn data(&self) -> #serde::String {
                match *self { #(#paths { .. } => #writes,)* }
            }

            fn read(
                name: &str,
                data: ::everview::json::Json<'_>,
            ) -> ::core::result::Result<Self, ::everview::command::MessageError> {
                match name {
                    #(#names => #reads,)*
                    _ => Err(::everview::command::MessageError::unknown_type(name)),
                }
            }
        }
    })
}

fn types(input: &DeriveInput) -> Result<Vec<MessageType<'_>>> {
    let DeriveInput { ident, attrs: attributes, .. } = input;
    let variants = match &input.data {
        Data::Struct(data) => {
            return Ok(vec![MessageType { ident, index: None, attributes, fields: &data.fields }]);
        }
        Data::Enum(data) => &data.variants,
        Data::Union(_) => return Err(Error::new_spanned(ident, "expected a struct or an enum")),
    };
    if let Some(own) = attributes.iter().find(|attribute| attribute.path().is_ident("message")) {
        return Err(Error::new_spanned(own, "each variant is a message: put this on a variant"));
    }
    let of_variants = variants.iter().flat_map(|variant| serde_words(&variant.attrs));
    let moves_tag = [
        "tag",
        "untagged",
        "skip",
        "skip_serializing",
        "skip_deserializing",
        "from",
        "try_from",
        "into",
    ];
    if let Some(word) = serde_words(attributes)
        .chain(of_variants)
        .find(|word| moves_tag.iter().any(|known| word == known))
    {
        let problem = format!("remove `{word}`: the type of a message says which variant it is");
        return Err(Error::new_spanned(word, problem));
    }
    let types = (0..).zip(variants).map(|(index, variant)| MessageType {
        ident: &variant.ident,
        index: Some(index),
        attributes: &variant.attrs,
        fields: &variant.fields,
    });
    Ok(types.collect())
}

fn type_name(ident: &Ident, attributes: &[Attribute]) -> Result<String> {
    let (mut name, mut version) = (ident.unraw().to_string(), String::new());
    for attribute in attributes.iter().filter(|attribute| attribute.path().is_ident("message")) {
        attribute.parse_nested_meta(|option| {
            if option.path.is_ident("name") {
                name = option.value()?.parse::<LitStr>()?.value();
            } else if option.path.is_ident("version") {
                version =
                    format!(".v{}", option.value()?.parse::<LitInt>()?.base10_parse::<u32>()?);
            } else {
                return Err(option.error("expected `name = \"…\"` or `version = 2`"));
            }
            Ok(())
        })?;
    }
    Ok(name + &version)
}

/// Returns the names of the options in `#[serde(…)]`.
fn serde_words(attributes: &[Attribute]) -> impl Iterator<Item = Ident> {
    let lists = attributes.iter().filter_map(|attribute| attribute.meta.require_list().ok());
    let tokens =
        lists.filter(|list| list.path.is_ident("serde")).flat_map(|list| list.tokens.clone());
    tokens.filter_map(|token| if let TokenTree::Ident(word) = token { Some(word) } else { None })
}

/// Returns the name of a field and whether it is a whole number, unless it may be missing.
fn needed_field(field: &syn::Field) -> Option<TokenStream> {
    let name = field.ident.as_ref()?.unraw().to_string();
    let kind = match &field.ty {
        Type::Path(kind) => kind.path.segments.last()?.ident.to_string(),
        other => other.to_token_stream().to_string(),
    };
    let bits = kind.strip_prefix(['i', 'u']);
    let is_number = matches!(bits, Some("8" | "16" | "32" | "64" | "128" | "size"));
    let is_needed = kind != "Option" && serde_words(&field.attrs).count() == 0;
    is_needed.then(|| quote!((#name, #is_number)))
}

#[cfg(test)]
mod tests {
    #[test]
    fn an_enum_that_would_be_misread_does_not_compile() {
        for (source, problem) in [
            (r#"#[serde(tag = "type")] enum E { A }"#, "remove `tag`"),
            ("enum E { #[serde(skip)] A, B }", "remove `skip`"),
            (r#"enum E { A, #[message(name = "A")] B }"#, "named `A` too"),
            ("#[message(version = 2)] enum E { A }", "on a variant"),
            ("enum E { #[message(verison = 2)] A }", "expected `name"),
        ] {
            let error = super::derive(&syn::parse_str(source).unwrap()).unwrap_err().to_string();
            assert!(error.contains(problem), "{source}: {error}");
        }
    }
}
