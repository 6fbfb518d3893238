//! Reads the options in `#[serde(…)]`.

use proc_macro2::{Ident, TokenTree};
use syn::{Attribute, LitStr};

fn serde_tokens(attributes: &[Attribute]) -> impl Iterator<Item = TokenTree> {
    let lists = attributes.iter().filter_map(|attribute| attribute.meta.require_list().ok());
    lists.filter(|list| list.path.is_ident("serde")).flat_map(|list| list.tokens.clone())
}

/// Returns the names of the options.
pub(crate) fn serde_words(attributes: &[Attribute]) -> impl Iterator<Item = Ident> {
    serde_tokens(attributes)
        .filter_map(|token| if let TokenTree::Ident(word) = token { Some(word) } else { None })
}

/// Returns the text of an option such as `tag = "kind"`.
pub(crate) fn serde_text(attributes: &[Attribute], option: &str) -> Option<String> {
    let mut tokens = serde_tokens(attributes).skip_while(|token| token.to_string() != option);
    Some(syn::parse2::<LitStr>(tokens.nth(2)?.into()).ok()?.value())
}
