//! Reads an address of NATS: servers with commas between, each with its own scheme and login or not.
//!
//! Errors quote no part of it but the name of a parameter, since a password may be misplaced.

use async_nats::ServerAddr;
use percent_encoding::percent_decode_str;

use crate::cluster::store::is_of_nats;
use crate::log::LogError;

/// The servers of an address, and its settings.
#[derive(Debug, Default)]
pub(super) struct NatsServers {
    /// Each with its login, which may be empty.
    pub(super) servers: Vec<(ServerAddr, UserInfo)>,
    /// True if one of them begins with `tls://`.
    pub(super) has_tls: bool,
    /// The name of the stream, and the beginning of all subjects.
    pub(super) name: String,
    /// The domain of `JetStream`, if it is not that of the server.
    pub(super) domain: Option<String>,
    /// The beginning of the subjects for responses.
    pub(super) inbox: Option<String>,
    /// The settings of a new stream.
    pub(super) replicas: Option<u64>,
    pub(super) max_bytes: Option<u64>,
}

/// A token, or a user and a password.
pub(super) type UserInfo = Vec<String>;

fn expected(what: &str) -> LogError {
    LogError::Unsuitable(format!("expected {what}, as in nats://USER:PASSWORD@HOST:PORT,HOST/NAME"))
}

fn is_name(text: &str) -> bool {
    !text.is_empty()
        && text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(&byte))
}

impl NatsServers {
    pub(super) fn read(mut text: &str) -> Result<Self, LogError> {
        let mut found = Self::default();
        // A password may have a bare comma, so only a scheme begins another login.
        let next = |text: &str| {
            let mut commas = text.match_indices(',').map(|(at, _)| at);
            commas.find(|at| is_of_nats(text[at + 1..].trim_start()))
        };
        while let Some(end) = next(text) {
            found.add(&text[..end])?;
            text = &text[end + 1..];
        }
        found.add(text)?;
        let mut logins = found.servers.iter().map(|(_, login)| login);
        let first = logins.find(|login| !login.is_empty()).cloned().unwrap_or_default();
        for (_, login) in found.servers.iter_mut().filter(|(_, login)| login.is_empty()) {
            login.clone_from(&first);
        }
        if found.name.is_empty() {
            found.name = "everview".into();
        }
        Ok(found)
    }

    /// Adds `SCHEME://[LOGIN@]HOST[,HOST…][/NAME][?PARAMETERS]`.
    fn add(&mut self, text: &str) -> Result<(), LogError> {
        let (scheme, rest) = text.trim().split_once("://").ok_or_else(|| expected("a scheme"))?;
        self.has_tls |= scheme == "tls";
        let (login, rest) = rest.rsplit_once('@').unwrap_or(("", rest));
        let login = login.splitn(2, ':').filter(|_| !login.is_empty());
        let login: UserInfo =
            login.map(|it| percent_decode_str(it).decode_utf8_lossy().into()).collect();
        let (rest, parameters) = rest.split_once('?').unwrap_or((rest, ""));
        let rest = rest.trim_end_matches('/');
        let (hosts, name) = rest.split_once('/').unwrap_or((rest, ""));
        if !name.is_empty() {
            if !is_name(name) || !(self.name.is_empty() || self.name == name) {
                return Err(expected("one NAME, of letters, digits, - and _"));
            }
            self.name = name.into();
        }
        for host in hosts.split(',') {
            let server = host.trim().parse().ok().filter(|it: &ServerAddr| !it.host().is_empty());
            self.servers.push((server.ok_or_else(|| expected("a host"))?, login.clone()));
        }
        parameters.split('&').filter(|pair| !pair.is_empty()).try_for_each(|pair| self.set(pair))
    }

    fn set(&mut self, pair: &str) -> Result<(), LogError> {
        let (name, value) = pair.split_once('=').unwrap_or((pair, ""));
        let number = value.parse::<u64>().ok().filter(|number| 0 < *number);
        match name {
            "domain" if is_name(value) => self.domain = Some(value.into()),
            "inbox" if value.split('.').all(is_name) => self.inbox = Some(value.into()),
            "replicas" if number.is_some_and(|number| number <= 5) => self.replicas = number,
            "max_bytes" if number.is_some() => self.max_bytes = number,
            _ => {
                return Err(LogError::Unsuitable(format!(
                    "expected domain=NAME, inbox=SUBJECT, replicas=1 to 5 or max_bytes=NUMBER, found \
                     another `{name}`"
                )));
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shown(text: &str) -> String {
        let NatsServers { servers, name, has_tls, .. } = NatsServers::read(text).unwrap();
        let server = |(server, login): &(ServerAddr, UserInfo)| {
            format!("{}@{}:{}", login.join("+"), server.host(), server.port())
        };
        format!("{} {name} {has_tls}", servers.iter().map(server).collect::<Vec<_>>().join(" "))
    }

    #[test]
    fn the_usual_lists_are_read() {
        for (text, expected) in [
            ("nats://a", "@a:4222 everview false"),
            ("nats://u:p,/?@:%41@a:1,[::1]:2/shop/", "u+p,/?@:A@a:1 u+p,/?@:A@::1:2 shop false"),
            ("nats://u:p@a,nats://v:q@b/shop", "u+p@a:4222 v+q@b:4222 shop false"),
            (
                "nats://a/shop, tls://token@b/shop,nats://c/",
                "token@a:4222 token@b:4222 token@c:4222 shop true",
            ),
        ] {
            assert_eq!(shown(text), expected);
        }
    }

    #[test]
    fn a_mistake_is_refused_without_the_password() {
        for rest in [
            "",
            "a,",
            "a/x.y",
            "a/x,nats://b/y",
            "a:hush",
            "a?replicas=6",
            "a?pass=hush",
            "a?inbox=>",
        ] {
            let text = NatsServers::read(&format!("nats://u:hush@{rest}")).unwrap_err().to_string();
            assert!(text.contains("expected") && !text.contains("hush"), "{rest}: {text}");
        }
    }
}
