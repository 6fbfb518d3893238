//! The permissions that the routes of a node need.

use axum::extract::Query;
use axum::http::{Method, Uri};
use serde::Deserialize;

/// The permissions of a person or program. From the viewer on, each role also has the permissions of those
/// before it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
#[cfg_attr(feature = "clap", derive(clap::ValueEnum))]
#[serde(rename_all = "lowercase")]
pub(crate) enum Role {
    /// Reads its slice, and sends commands to streams of it or to new ones.
    User,
    /// Reads events and views.
    Viewer,
    /// Also sends events and commands.
    Writer,
    /// Also defines views, and reads metrics.
    Operator,
    /// Also erases subjects, and compacts the log.
    Admin,
}

/// The kind of a request.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Permission {
    Read,
    Write,
    Operate,
    Erase,
}

#[cfg(feature = "redis")]
impl Permission {
    pub(super) const fn name(self) -> &'static str {
        match self {
            Self::Read => "read",
            Self::Write => "write",
            Self::Operate => "operate",
            Self::Erase => "erase",
        }
    }
}

impl Role {
    /// Returns the lowest role that has a permission beyond a slice.
    pub(super) const fn lowest_with(permission: Permission) -> Self {
        match permission {
            Permission::Read => Self::Viewer,
            Permission::Write => Self::Writer,
            Permission::Operate => Self::Operator,
            Permission::Erase => Self::Admin,
        }
    }

    pub(super) const fn may(self, permission: Permission) -> bool {
        match permission {
            Permission::Read => true,
            Permission::Write => !matches!(self, Self::Viewer),
            Permission::Operate => matches!(self, Self::Operator | Self::Admin),
            Permission::Erase => matches!(self, Self::Admin),
        }
    }

    pub(super) const fn name(self) -> &'static str {
        match self {
            Self::User => "user",
            Self::Viewer => "viewer",
            Self::Writer => "writer",
            Self::Operator => "operator",
            Self::Admin => "admin",
        }
    }
}

/// The data that a request is about.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum RequestTarget {
    Everything,
    /// The caller's slice, or what a follower of it has to know of the node.
    Slice,
    Stream(String),
    /// A command for this stream.
    Command(String),
    View(String),
    /// Everything, or for a key without a slice the rows of its views.
    Views,
}

/// The permission that a request needs.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum RequiredPermission {
    /// Anybody may ask.
    Nothing,
    Permission(Permission, RequestTarget),
}

/// The part of a query that names a stream.
#[derive(Deserialize)]
struct StreamQuery {
    stream: String,
}

impl RequiredPermission {
    /// Returns the permission that a request needs. `route` is the pattern of its path. Returns none for a
    /// route that is not listed here, which nobody may use.
    pub(crate) fn of(method: &Method, route: &str, address: &Uri) -> Option<Self> {
        use Permission::{Erase, Operate, Read, Write};

        let method = if method == Method::HEAD { &Method::GET } else { method };
        let name = || {
            let part = address.path().split('/').nth(2).unwrap_or_default();
            percent_encoding::percent_decode_str(part).decode_utf8_lossy().into_owned()
        };
        let (permission, target) = match (method.as_str(), route) {
            ("GET", "/healthz" | "/readyz" | "/trafficz") | ("POST" | "DELETE", "/login") => {
                return Some(Self::Nothing);
            }
            ("GET", "/streams/{stream}/events") => (Read, RequestTarget::Stream(name())),
            ("POST", "/streams/{stream}/events") => (Write, RequestTarget::Stream(name())),
            ("GET", "/views/{view}" | "/views/{view}/changes") => (Read, RequestTarget::View(name())),
            ("GET", "/inquiry") => (Read, RequestTarget::Views),
            (
                "GET",
                "/slice" | "/slice/snapshot" | "/views" | "/definitions" | "/commands" | "/cluster"
                | "/status",
            )
            // Each command of a batch is checked again.
            | ("POST", "/slice" | "/slice/check" | "/commands") => (Read, RequestTarget::Slice),
            (
                "GET",
                "/events"
                | "/conflicts"
                | "/snapshot"
                | "/openapi.json"
                | "/status/followers"
                | "/status/history"
                | "/boards"
                | "/definitions/versions"
                | "/definitions/versions/{version}",
            )
            | ("POST", "/boards/tiles" | "/definitions/dry-run") => {
                (Read, RequestTarget::Everything)
            }
            ("POST", "/events" | "/imports") => (Write, RequestTarget::Everything),
            ("POST", "/commands/{type}") => match Query::try_from_uri(address) {
                Ok(Query(StreamQuery { stream })) => (Write, RequestTarget::Command(stream)),
                Err(_) => (Write, RequestTarget::Everything),
            },
            ("DELETE", "/streams/{stream}") => (Erase, RequestTarget::Stream(name())),
            ("POST", "/erasures" | "/erasures/dry-run" | "/compactions") => (Erase, RequestTarget::Everything),
            ("PUT", "/definitions" | "/app")
            | ("GET", "/metrics" | "/reactions" | "/reactions/secret" | "/application/commands")
            | (
                "POST",
                "/app/dry-run"
                | "/application/view-as"
                | "/boards"
                | "/cluster/leader"
                | "/cluster/remove"
                | "/compactions/dry-run"
                | "/conflicts/accept"
                | "/conflicts/resolve"
                | "/reactions/pause"
                | "/reactions/resume"
                | "/reactions/retry"
                | "/reactions/discard",
            ) => (Operate, RequestTarget::Everything),
            _ => return None,
        };
        Some(Self::Permission(permission, target))
    }
}
