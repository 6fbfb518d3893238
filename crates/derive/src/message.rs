//! `#[derive(Message)]`.

use proc_macro2::TokenStream;
use quote::{ToTokens as _, quote};
use syn::ext::IdentExt as _;
use syn::{Attribute, Data, DeriveInput, Error, Fields, Ident, LitInt, LitStr, Result, Type};

use crate::serde_options::{serde_text, serde_texts, serde_words, variant_name};

/// A struct, or a variant with its index.
struct MessageType<'a> {
    ident: &'a Ident,
    index: Option<u32>,
    attributes: &'a [Attribute],
    fields: &'a Fields,
}

/// The code for one type of a message.
struct TypeCode {
    name: String,
    /// The names that serde reads it by. Recorded events may have these types too.
    aliases: Vec<String>,
    /// The path of the struct or variant.
    path: TokenStream,
    write: TokenStream,
    decode: TokenStream,
    needed: Vec<TokenStream>,
}

pub(crate) fn derive(input: &DeriveInput) -> Result<TokenStream> {
    let serde = quote!(::everview::derive_support);
    let mut all: Vec<TypeCode> = Vec::new();
    for message_type in types(input)? {
        let code = message_type.code(input)?;
        if all.iter().any(|other| other.name == code.name) {
            let problem = format!("another variant is named `{}` too", code.name);
            return Err(Error::new_spanned(message_type.ident, problem));
        }
        all.push(code);
    }
    let names: Vec<_> = all.iter().map(|code| &code.name).collect();
    // Each type has the index of its name among the recorded types, followed by those of its aliases.
    let mut recorded = names.clone();
    let mut recorded_indexes: Vec<_> = (0..all.len()).map(|index| vec![index]).collect();
    for (code, indexes) in all.iter().zip(&mut recorded_indexes) {
        for alias in &code.aliases {
            if !recorded.contains(&alias) {
                indexes.push(recorded.len());
                recorded.push(alias);
            }
        }
    }
    let name_patterns = recorded_indexes.iter().map(|indexes| {
        let names = indexes.iter().map(|index| recorded[*index]);
        quote!(#(#names)|*)
    });
    let index_patterns = recorded_indexes.iter().map(|indexes| quote!(#(#indexes)|*));
    let aliases = recorded_indexes.iter().flat_map(|indexes| {
        let name = recorded[indexes[0]];
        indexes[1..].iter().map(|index| recorded[*index]).map(move |alias| quote!((#alias, #name)))
    });
    let indexes = 0..all.len();
    let paths: Vec<_> = all.iter().map(|code| &code.path).collect();
    let writes = all.iter().map(|code| &code.write);
    let decodes = all.iter().map(|code| &code.decode);
    let needed = all.iter().map(|code| &code.needed);
    let ident = &input.ident;
    let (parameters, arguments, bounds) = input.generics.split_for_impl();
    Ok(quote! {
        #[automatically_derived]
        impl #parameters ::everview::command::Message for #ident #arguments #bounds {
            const TYPES: &'static [&'static str] = &[#(#names),*];
            const RECORDED_TYPES: &'static [&'static str] = &[#(#recorded),*];
            const TYPE_ALIASES: &'static [(&'static str, &'static str)] = &[#(#aliases),*];

            fn type_name(&self) -> &'static str {
                match *self { #(#paths { .. } => #names,)* }
            }

            fn data(&self) -> #serde::String {
                match *self { #(#paths { .. } => #writes,)* }
            }

            fn read(
                name: &str,
                data: ::everview::values::json::Json<'_>,
            ) -> ::core::result::Result<Self, ::everview::command::MessageError> {
                match name {
                    #(#name_patterns => #serde::read_derived(#indexes, &[#(#needed),*], data),)*
                    _ => Err(::everview::command::MessageError::unknown_type(name)),
                }
            }

            fn decode_by_serde(
                type_index: usize,
                data: #serde::DatumReader<'_>,
            ) -> ::core::option::Option<::core::result::Result<Self, #serde::SerdeError>> {
                match type_index {
                    #(#index_patterns => ::core::option::Option::Some(#decodes),)*
                    _ => ::core::option::Option::None,
                }
            }
        }
    })
}

impl MessageType<'_> {
    fn code(&self, input: &DeriveInput) -> Result<TypeCode> {
        let Self { ident, index, attributes, fields } = *self;
        let serde = quote!(::everview::derive_support);
        let (name, version) = name_and_version(ident, attributes)?;
        let name = name + &version;
        let by_rule = serde_texts(&input.attrs, "rename_all").filter(|_| index.is_some());
        let by_rule = by_rule.map(|rule| variant_name(ident, &rule));
        let renamed: Vec<_> = serde_texts(attributes, "rename").collect();
        let aliases = by_rule.filter(|_| renamed.is_empty()).chain(renamed.iter().cloned());
        let aliases = aliases.chain(serde_texts(attributes, "alias"));
        let aliases = aliases.map(|alias| with_version(alias, &version)).collect();
        let path = if index.is_some() { quote!(Self::#ident) } else { quote!(Self) };
        if fields.is_empty() {
            let decode = quote!(data.check_fields("", &[]).map(|()| #path {}));
            return Ok(TypeCode {
                name,
                aliases,
                path,
                write: quote!("{}".into()),
                decode,
                needed: Vec::new(),
            });
        }
        let options: Vec<_> = serde_words(&input.attrs).chain(serde_words(attributes)).collect();
        let is_untagged = options.iter().any(|word| word == "untagged");
        let tagging = match (serde_text(&input.attrs, "tag"), serde_text(&input.attrs, "content")) {
            _ if is_untagged || index.is_none() => quote!(None),
            (Some(tag), Some(content)) => quote!(Adjacent { tag: #tag, content: #content }),
            (Some(tag), None) => quote!(Internal { tag: #tag }),
            (None, _) => quote!(External),
        };
        let variant = index.unwrap_or_default();
        let mut decode = quote!(#serde::Tagging::#tagging.decode(#variant, data));
        if is_untagged {
            decode.extend(quote!(.and_then(|message| #serde::check_variant(message, #name))));
        }
        let write = quote!(#serde::Tagging::#tagging.remove_tag(#serde::write(self)));
        // With options for serde, a field may have another name or a default.
        let needed =
            fields.iter().filter(|_| options.is_empty()).filter_map(needed_field).collect();
        Ok(TypeCode { name, aliases, path, write, decode, needed })
    }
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
    let moves_tag = ["skip", "skip_serializing", "skip_deserializing", "from", "try_from", "into"];
    // With some untagged variants, serde would not take the others by their index.
    let mut of_variants = of_variants
        .filter(|word| word == "untagged" || moves_tag.iter().any(|known| word == known));
    let of_enum = serde_words(attributes).find(|word| moves_tag.iter().any(|known| word == known));
    if let Some(word) = of_enum.or_else(|| of_variants.next()) {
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

/// Returns the name of a type, and its version as a suffix such as `.v2`.
fn name_and_version(ident: &Ident, attributes: &[Attribute]) -> Result<(String, String)> {
    let mut name = ident.unraw().to_string();
    let mut version = String::new();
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
    Ok((name, version))
}

/// Gives an alias the version of its type, unless the alias has one of its own.
fn with_version(alias: String, version: &str) -> String {
    let has_version = alias.rsplit_once(".v").is_some_and(|(_, it)| it.parse::<u32>().is_ok());
    if has_version { alias } else { alias + version }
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
            ("enum E { A, #[serde(untagged)] B(u8) }", "remove `untagged`"),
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
