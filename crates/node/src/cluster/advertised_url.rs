//! The URL at which clients and other nodes reach a node.

use std::net::Ipv6Addr;

use url::Url;

/// Returns the URL in the form to which paths are appended, or none if it is no URL for that.
///
/// A manifest puts its pod's address before the port, and cannot know whether that needs brackets.
pub(super) fn parse(text: &str) -> Option<String> {
    let (scheme, rest) = text.trim_end_matches('/').split_once("://")?;
    let (authority, path) = rest.split_at(rest.find('/').unwrap_or(rest.len()));
    let is_ipv6 = |host: &str| host.parse::<Ipv6Addr>().is_ok();
    let authority = match authority.rsplit_once(':') {
        Some((host, port)) if is_ipv6(host) && port.parse::<u16>().is_ok() => {
            format!("[{host}]:{port}")
        }
        _ if is_ipv6(authority) => format!("[{authority}]"),
        _ => authority.into(),
    };
    let text = format!("{scheme}://{authority}{path}");
    let is_http = Url::parse(&text).is_ok_and(|url| ["http", "https"].contains(&url.scheme()));
    (is_http && !authority.is_empty() && !text.contains(['?', '#', ' '])).then_some(text)
}

#[cfg(test)]
mod tests {
    use super::parse;

    #[test]
    fn an_ipv6_address_gets_its_brackets() {
        for (given, expected) in [
            ("http://::1:4300", "http://[::1]:4300"),
            ("http://fd00:10:244::5:4300/everview/", "http://[fd00:10:244::5]:4300/everview"),
            ("http://1:2:3:4:5:6:7:8:43000", "http://[1:2:3:4:5:6:7:8]:43000"),
            ("https://fd00::5", "https://[fd00::5]"),
            ("https://fd00::5:a", "https://[fd00::5:a]"),
            ("http://[fd00::5]:4300", "http://[fd00::5]:4300"),
            ("http://10.0.0.5:4300/", "http://10.0.0.5:4300"),
            ("https://a.shop.example", "https://a.shop.example"),
        ] {
            assert_eq!(parse(given).as_deref(), Some(expected));
        }
    }

    #[test]
    fn a_text_that_reaches_no_node_is_refused() {
        for given in [
            "",
            "a:4300",
            "http://:4300",
            "http:///a",
            "http://a:b",
            "ftp://a",
            "http://a?b",
            "http://[::1",
        ] {
            assert_eq!(parse(given), None, "{given}");
        }
    }
}
