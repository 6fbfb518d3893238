//! The reasons for which a node does not start.

use std::io;
use std::net::SocketAddr;

use everview_core::DefineError;
use everview_sync::definitions::DefinitionsError;

use crate::auth::AccessError;
use crate::http::InvalidAllowed;
use crate::log::LogError;
use crate::node::DefinitionsFileError;
use crate::platform::tls::CertificateError;
use crate::services::reactions::InvalidSetting;

/// Why a node did not start.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ServeError {
    /// The log could not be opened or written.
    #[error(transparent)]
    Log(#[from] LogError),
    /// A type of command has two deciders.
    #[error(transparent)]
    Register(#[from] everview_core::command::RegisterError),
    /// The settings of the source cannot be used.
    #[error("{0}")]
    Source(String),
    /// The schedule of compactions cannot be used.
    #[error("{0}")]
    Compaction(String),
    /// The address is in use, or the process may not listen on it.
    #[error("cannot listen at {address}: {error}. Choose another address with --listen")]
    Listen {
        /// The address.
        address: SocketAddr,
        /// Why.
        error: io::Error,
    },
    /// A file could not be read or written.
    #[error("{file}: {error}")]
    File {
        /// The file.
        file: String,
        /// Why.
        error: io::Error,
    },
    /// The definitions file could not be parsed.
    #[error("{file}: {error}")]
    Definitions {
        /// The file.
        file: String,
        /// The error, with its place.
        error: DefinitionsError,
    },
    /// The definitions were parsed, but the engine refused them.
    #[error("{file}: {error}")]
    Define {
        /// The file.
        file: String,
        /// The view, and what is wrong with it.
        error: Box<DefineError>,
    },
    /// The module of the application cannot be used. The text has file and line.
    #[error("{0}")]
    App(String),
    /// The access file cannot be used.
    #[error("{file}: {error}")]
    Access {
        /// The file.
        file: String,
        /// Why.
        error: AccessError,
    },
    /// The certificate or its key cannot be used.
    #[error(transparent)]
    Certificate(#[from] CertificateError),
    /// Other machines could read and change everything.
    #[error(
        "other machines can reach {address}: add --tls and --access (docs/operate/security.md), or --unguarded \
         if a proxy guards the node"
    )]
    Exposed {
        /// The address.
        address: SocketAddr,
    },
    /// Other machines could read and change everything through the router of the program.
    #[error(
        "other machines can reach the router at {address}: add `Server::access`, or `Server::unguarded` \
         if the program or a proxy guards the node"
    )]
    ServiceExposed {
        /// The address that the program listens on.
        address: SocketAddr,
    },
    /// The router of the program would let in clients without the certificate that the node asks for.
    #[error(
        "a mounted node cannot check the certificates of clients: check them in the program, and add \
         `Server::unguarded`"
    )]
    ServiceWithMutualTls,
    /// An allowed origin or host name is none, so no request could match it.
    #[error("expected {expected}, found `{found}`: name each one, without a path or `*`")]
    Allowed {
        /// The form that it must have.
        expected: &'static str,
        /// The text.
        found: String,
    },
    /// A secret for signing posts has not the form that receivers expect.
    #[error("expected `whsec_` and 24 to 64 bytes in Base64 for --webhook-secret")]
    WebhookSecret,
    /// Other nodes could not send clients to this one.
    #[error("clients cannot connect to {address}: name the address of this node with --advertise")]
    Unadvertised {
        /// The address that the node listens on.
        address: SocketAddr,
    },
    /// The advertised URL is none at which a node could be reached.
    #[error("expected a URL such as http://a.shop.example:4300 for --advertise, found `{found}`")]
    AdvertisedUrl {
        /// The text.
        found: String,
    },
    /// The operating system refused a thread, a socket or the like.
    #[error("the node could not be started: {0}")]
    System(io::Error),
}

impl From<DefinitionsFileError> for ServeError {
    fn from(error: DefinitionsFileError) -> Self {
        match error {
            DefinitionsFileError::Unreadable { file, error } => Self::File { file, error },
            DefinitionsFileError::Invalid { file, error } => Self::Definitions { file, error },
        }
    }
}

impl From<InvalidAllowed> for ServeError {
    fn from(InvalidAllowed { expected, found }: InvalidAllowed) -> Self {
        Self::Allowed { expected, found }
    }
}

impl From<InvalidSetting> for ServeError {
    fn from(setting: InvalidSetting) -> Self {
        match setting {
            InvalidSetting::Host(found) => {
                let expected =
                    "a host such as hooks.shop.example or localhost:9000 for --allow-webhook";
                Self::Allowed { expected, found }
            }
            InvalidSetting::Secret => Self::WebhookSecret,
            InvalidSetting::File { file, error } => Self::File { file, error },
        }
    }
}
