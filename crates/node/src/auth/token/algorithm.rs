//! The algorithms that sign tokens.

use std::fmt;

use aws_lc_rs::signature::{ECDSA_P521_SHA512_FIXED, UnparsedPublicKey};
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use jsonwebtoken::{AlgorithmFamily, DecodingKey, crypto};
use serde::de::Error as _;
use serde::{Deserialize, Deserializer};

/// An algorithm of `jsonwebtoken`, or the one that it lacks.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Algorithm {
    Library(jsonwebtoken::Algorithm),
    Es512,
}

impl Algorithm {
    pub(super) fn named(name: &str) -> Option<Self> {
        match name {
            "ES512" => Some(Self::Es512),
            // The newer name says the curve, and the library has no other one.
            "Ed25519" => Some(Self::Library(jsonwebtoken::Algorithm::EdDSA)),
            _ => name.parse().ok().map(Self::Library),
        }
    }

    pub(super) fn family(self) -> AlgorithmFamily {
        match self {
            Self::Library(algorithm) => algorithm.family(),
            Self::Es512 => AlgorithmFamily::Ec,
        }
    }

    /// Returns true if a key has signed a message. The signature is in base64url.
    pub(super) fn verifies(self, key: &DecodingKey, message: &[u8], signature: &str) -> bool {
        match self {
            Self::Library(it) => crypto::verify(signature, message, key, it).unwrap_or(false),
            Self::Es512 => key.try_get_as_bytes().is_ok_and(|point| {
                let key = UnparsedPublicKey::new(&ECDSA_P521_SHA512_FIXED, point);
                URL_SAFE_NO_PAD.decode(signature).is_ok_and(|it| key.verify(message, &it).is_ok())
            }),
        }
    }
}

impl fmt::Display for Algorithm {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Library(algorithm) => write!(f, "{algorithm:?}"),
            Self::Es512 => f.write_str("ES512"),
        }
    }
}

impl<'de> Deserialize<'de> for Algorithm {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        let name = String::deserialize(from)?;
        let expected = "EdDSA, Ed25519, or one of HS, RS, PS and ES with 256, 384 or 512";
        Self::named(&name)
            .ok_or_else(|| D::Error::custom(format!("expected {expected}; found `{name}`")))
    }
}
