//! Turns the text of an array, such as `{1,NULL,"a b"}`, into a list of JSON.

/// Appends the list. `element` appends each value that is not NULL.
pub(super) fn write(
    text: &str,
    delimiter: char,
    out: &mut String,
    element: &mut dyn FnMut(&str, &mut String),
) {
    // Bounds that do not begin at 1 come first.
    let mut signs = text.chars().skip_while(|sign| *sign != '{').peekable();
    while let Some(sign) = signs.next() {
        match sign {
            '{' => out.push('['),
            '}' => out.push(']'),
            _ if sign == delimiter => out.push(','),
            '"' => {
                let mut value = String::new();
                while let Some(sign) = signs.next().filter(|sign| *sign != '"') {
                    value.extend(if sign == '\\' { signs.next() } else { Some(sign) });
                }
                element(&value, out);
            }
            _ => {
                let mut value = String::from(sign);
                while let Some(sign) = signs.next_if(|sign| ![delimiter, '}'].contains(sign)) {
                    value.push(sign);
                }
                if value == "NULL" { out.push_str("null") } else { element(&value, out) }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn quotes_bounds_and_dimensions_are_read() {
        for (text, delimiter, expected) in [
            ("{}", ',', "[]"),
            (r#"{NULL,"NULL","","a\"}\\,"}"#, ',', r#"[null,"NULL","","a\"}\\,"]"#),
            ("[0:1][1:1]={{ä},{b}}", ',', r#"[["ä"],["b"]]"#),
            ("{(1,1),(0,0);(2,2),(0,0)}", ';', r#"["(1,1),(0,0)","(2,2),(0,0)"]"#),
        ] {
            let mut json = String::new();
            super::write(text, delimiter, &mut json, &mut everview_core::json::quote);
            assert_eq!(json, expected);
        }
    }
}
