//! Reads the options in `#[serde(…)]`.

use proc_macro2::{Ident, TokenTree};
use syn::ext::IdentExt as _;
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
    text(tokens.nth(2)?)
}

/// Returns all texts of an option, which may be repeated or be written `rename(serialize = "a", deserialize = "b")`.
pub(crate) fn serde_texts(attributes: &[Attribute], option: &str) -> impl Iterator<Item = String> {
    let mut tokens = serde_tokens(attributes);
    let mut texts = Vec::new();
    while tokens.any(|token| token.to_string() == option) {
        match tokens.next() {
            Some(TokenTree::Group(both)) => {
                texts.extend(both.stream().into_iter().filter_map(text));
            }
            _ => texts.extend(tokens.next().and_then(text)),
        }
    }
    texts.into_iter()
}

fn text(token: TokenTree) -> Option<String> {
    Some(syn::parse2::<LitStr>(token.into()).ok()?.value())
}

/// Returns the name that a rule of `rename_all` gives a variant.
pub(crate) fn variant_name(variant: &Ident, rule: &str) -> String {
    let name = variant.unraw().to_string();
    let separated = |separator: char| {
        let letters = name.char_indices().flat_map(|(index, letter)| {
            let begins_word = 0 < index && letter.is_uppercase();
            begins_word.then_some(separator).into_iter().chain([letter.to_ascii_lowercase()])
        });
        letters.collect::<String>()
    };
    match rule {
        "lowercase" => name.to_ascii_lowercase(),
        "UPPERCASE" => name.to_ascii_uppercase(),
        "camelCase" => {
            let mut letters = name.chars();
            letters.next().iter().map(char::to_ascii_lowercase).chain(letters).collect()
        }
        "snake_case" => separated('_'),
        "SCREAMING_SNAKE_CASE" => separated('_').to_ascii_uppercase(),
        "kebab-case" => separated('-'),
        "SCREAMING-KEBAB-CASE" => separated('-').to_ascii_uppercase(),
        _ => name,
    }
}
