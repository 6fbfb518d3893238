#![doc = include_str!("../README.md")]

mod message;
mod serde_options;
mod view_row;

use proc_macro::TokenStream;
use quote::quote;
use syn::ext::IdentExt as _;
use syn::{DeriveInput, Error, Result};

/// Makes a struct, or each variant of an enum, a command or an event. Its fields are the data, as
/// serde writes them. The tag of a variant is not among them, since the type of the message says it.
///
/// | attribute | type name |
/// |---|---|
/// | none | that of the struct or variant |
/// | `#[message(name = "loan.returned")]` | `loan.returned` |
/// | `#[message(version = 2)]` | the name with `.v2` |
///
/// Rules and views also read events whose type is the name that serde's `alias`, `rename` or `rename_all` gives.
/// These names do not apply to commands. A declared view needs an upcaster for them, and a notice says so.
///
#[cfg_attr(not(doctest), doc = include_str!("../docs/message.md"))]
#[proc_macro_derive(Message, attributes(message))]
pub fn message(input: proc_macro::TokenStream) -> proc_macro::TokenStream {
    expand(input, message::derive)
}

/// Makes a struct the row of a view. `#[view(name = "loans")]` names the view, and `#[key]` marks each field
/// of its key.
///
/// serde writes the decimals of some crates as texts, which would be sorted as texts. `#[view(type = "decimal")]`
/// before such a field makes its column one of numbers. The other types are `integer` and `time`. A field of the
/// key cannot declare a type, so use `everview::Decimal` there.
///
/// Each field becomes a column:
///
/// | field | column |
/// |---|---|
/// | number, string, boolean, `Date`, `Timestamp` | the value |
/// | unit variant | its name, so `status = 'Open'` works |
/// | list, map, struct, variant with data | JSON |
/// | `HashMap`, `HashSet` | sorted JSON, so all machines compute the same digest |
/// | `None`, or omitted by `skip_serializing_if` | NULL |
/// | `#[serde(skip)]` | none; reset to its default for each event |
/// | `u128` too large for a decimal | a string |
/// | `f64`, `f32` | a decimal |
///
#[cfg_attr(not(doctest), doc = include_str!("../docs/view-row.md"))]
#[proc_macro_derive(ViewRow, attributes(view, key))]
pub fn view_row(input: TokenStream) -> TokenStream {
    expand(input, view_row::derive)
}

/// Makes a type a rejection that the sender of a command gets back. Rules return it with `.into()` or `?`.
///
#[cfg_attr(not(doctest), doc = include_str!("../docs/rejection.md"))]
#[proc_macro_derive(Rejection)]
pub fn rejection(input: TokenStream) -> TokenStream {
    expand(input, |DeriveInput { ident, generics, .. }| {
        let (parameters, arguments, bounds) = generics.split_for_impl();
        let name = ident.unraw().to_string();
        Ok(quote! {
            #[automatically_derived]
            impl #parameters ::everview::command::Rejection for #ident #arguments #bounds {
                const TYPE: &'static str = #name;
            }

            #[automatically_derived]
            impl #parameters ::core::convert::From<#ident #arguments>
                for ::everview::derive_support::String #bounds
            {
                fn from(rejection: #ident #arguments) -> Self {
                    ::everview::command::Rejection::to_reason(&rejection)
                }
            }
        })
    })
}

fn expand(
    input: TokenStream,
    derive: fn(&DeriveInput) -> Result<proc_macro2::TokenStream>,
) -> TokenStream {
    syn::parse(input)
        .and_then(|input| derive(&input))
        .unwrap_or_else(Error::into_compile_error)
        .into()
}
