//! Decides whether the certificate of a peer is trusted.
//!
//! rustls checks chains of version 3. The manuals of `PostgreSQL` and others make certificates that
//! sign themselves, have version 1, or name their host only in the subject, so those are checked here.

use std::env;
use std::path::Path;
use std::sync::Arc;

use tokio_rustls::rustls::client::danger::{
    HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier,
};
use tokio_rustls::rustls::client::{verify_server_cert_signed_by_trust_anchor, verify_server_name};
use tokio_rustls::rustls::crypto::aws_lc_rs::default_provider;
use tokio_rustls::rustls::crypto::{
    WebPkiSupportedAlgorithms, verify_tls12_signature, verify_tls13_signature,
    verify_tls13_signature_with_raw_key,
};
use tokio_rustls::rustls::pki_types::{
    CertificateDer, ServerName, SignatureVerificationAlgorithm, UnixTime,
};
use tokio_rustls::rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use tokio_rustls::rustls::server::{ParsedCertificate, WebPkiClientVerifier};
use tokio_rustls::rustls::{
    CertificateError as Flaw, DigitallySignedStruct, DistinguishedName, Error, RootCertStore,
    SignatureScheme,
};
use x509_cert::der::oid::ObjectIdentifier;
use x509_cert::der::oid::db::rfc4519::COMMON_NAME;
use x509_cert::der::oid::db::rfc5280::{ID_CE_NAME_CONSTRAINTS, ID_CE_SUBJECT_ALT_NAME};
use x509_cert::der::{Decode as _, Encode as _};
use x509_cert::{Certificate, Version};

use super::{CertificateError, certificates, content};
use crate::platform::file_watch::WatchedFiles;

/// How much of a server's certificate is checked.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum CertificateCheck {
    /// It is trusted, and has the name of the host.
    #[default]
    Name,
    /// It is trusted.
    #[cfg_attr(not(feature = "postgres"), expect(dead_code, reason = "only that feature uses it"))]
    Signer,
    /// For connections that could do without TLS too.
    Nothing,
}

/// Trusts some certificates, and those that they sign.
#[derive(Debug)]
pub(crate) struct TrustStore {
    listed: Vec<CertificateDer<'static>>,
    roots: Arc<RootCertStore>,
    check: CertificateCheck,
    algorithms: WebPkiSupportedAlgorithms,
}

impl TrustStore {
    /// Trusts the certificates in a PEM file.
    pub(crate) fn read(file: &Path) -> Result<Self, CertificateError> {
        Self::parse(file, &content(file, &mut WatchedFiles::default())?)
    }

    pub(super) fn parse(file: &Path, pem: &[u8]) -> Result<Self, CertificateError> {
        let listed = certificates(file, pem)?;
        let mut roots = RootCertStore::empty();
        listed.iter().try_for_each(|root| roots.add(root.clone()))?;
        Ok(Self::new(listed, roots))
    }

    /// Trusts the public authorities and these certificates.
    pub(super) fn public_and(listed: Vec<CertificateDer<'static>>) -> Self {
        let mut roots = RootCertStore { roots: webpki_roots::TLS_SERVER_ROOTS.into() };
        roots.add_parsable_certificates(listed.clone());
        Self::new(listed, roots)
    }

    /// Trusts the roots of the system, or those of `SSL_CERT_FILE` and `SSL_CERT_DIR`. A system
    /// without any, such as a small image, gets the public authorities.
    pub(crate) fn system() -> Result<Self, CertificateError> {
        let found = rustls_native_certs::load_native_certs();
        if !found.certs.is_empty() {
            let mut roots = RootCertStore::empty();
            roots.add_parsable_certificates(found.certs.clone());
            return Ok(Self::new(found.certs, roots));
        }
        let is_set = |name: &&str| env::var_os(name).is_some_and(|value| !value.is_empty());
        match ["SSL_CERT_FILE", "SSL_CERT_DIR"].into_iter().find(is_set) {
            Some(variable) => Err(CertificateError::NoRoots { variable }),
            None => Ok(Self::public_and(Vec::new())),
        }
    }

    /// Trusts the roots of the system and the public authorities. So `SSL_CERT_FILE` can add a company's
    /// authority, and public services stay within reach.
    pub(crate) fn system_and_public() -> Self {
        Self::public_and(rustls_native_certs::load_native_certs().certs)
    }

    /// Accepts every server.
    pub(crate) fn anybody() -> Self {
        Self::new(Vec::new(), RootCertStore::empty()).checking(CertificateCheck::Nothing)
    }

    fn new(listed: Vec<CertificateDer<'static>>, roots: RootCertStore) -> Self {
        let algorithms = default_provider().signature_verification_algorithms;
        Self { listed, roots: roots.into(), check: CertificateCheck::Name, algorithms }
    }

    pub(crate) fn checking(self, check: CertificateCheck) -> Self {
        Self { check, ..self }
    }

    /// Returns the same trust for the clients of a server.
    pub(super) fn in_clients(self) -> Result<Arc<dyn ClientCertVerifier>, Error> {
        // Clients choose their certificate by its signer, which the file may not have.
        let signers =
            self.parsed().filter_map(|listed| listed.tbs_certificate().issuer().to_der().ok());
        let known = self.roots.subjects();
        let signers = signers.map(DistinguishedName::from);
        let signers = signers.filter(|new| known.iter().all(|old| old.as_ref() != new.as_ref()));
        let chains = WebPkiClientVerifier::builder_with_provider(
            Arc::clone(&self.roots),
            default_provider().into(),
        );
        let chains = chains.add_root_hint_subjects(signers).build();
        let chains = chains.map_err(|error| Error::General(error.to_string()))?;
        Ok(Arc::new(TrustInClients { trust: self, chains }))
    }

    fn parsed(&self) -> impl Iterator<Item = Certificate> {
        self.listed.iter().filter_map(|der| Certificate::from_der(der).ok())
    }

    /// Accepts a certificate without a valid chain if it is listed, or has version 1 and a listed
    /// signer. Such a one has no extension that could forbid its use.
    fn excuse(&self, flaw: Error, der: &CertificateDer<'_>, now: UnixTime) -> Result<(), Error> {
        let is_trusted = |found: &Certificate| {
            self.listed.contains(der)
                || (found.tbs_certificate().version() == Version::V1 && self.has_signed(found))
        };
        let found = Certificate::from_der(der).ok().filter(is_trusted).ok_or(flaw)?;
        let validity = found.tbs_certificate().validity();
        match now.as_secs() {
            now if now < validity.not_before.to_unix_duration().as_secs() => {
                Err(Flaw::NotValidYet.into())
            }
            now if validity.not_after.to_unix_duration().as_secs() < now => {
                Err(Flaw::Expired.into())
            }
            _ => Ok(()),
        }
    }

    /// Returns true if a listed certificate that may sign for any name has signed this one.
    fn has_signed(&self, found: &Certificate) -> bool {
        let Ok(signed) = found.tbs_certificate().to_der() else { return false };
        self.parsed().any(|signer| {
            signer.tbs_certificate().subject() == found.tbs_certificate().issuer()
                && !has_extension(&signer, ID_CE_NAME_CONSTRAINTS)
                && is_signature(
                    self.algorithms.all,
                    &signer,
                    &signed,
                    found.signature().raw_bytes(),
                )
        })
    }

    /// Checks the alternative names of a certificate, or its common name if it has none.
    fn check_name(&self, der: &CertificateDer<'_>, name: &ServerName<'_>) -> Result<(), Error> {
        let lacks_names = |found: &Certificate| {
            !has_extension(found, ID_CE_SUBJECT_ALT_NAME)
                && (self.listed.contains(der) || self.has_signed(found))
        };
        let Some(found) = Certificate::from_der(der).ok().filter(lacks_names) else {
            return verify_server_name(&ParsedCertificate::try_from(der)?, name);
        };
        let parts = found.tbs_certificate().subject().iter();
        let names = parts.filter(|part| part.oid == COMMON_NAME);
        let presented: Vec<String> =
            names.map(|part| String::from_utf8_lossy(part.value.value()).into()).take(1).collect();
        let host = name.to_str();
        let fits = |common: &String| match (common.strip_prefix("*."), name) {
            (Some(domain), ServerName::DnsName(_)) => {
                host.split_once('.').is_some_and(|(_, own)| own.eq_ignore_ascii_case(domain))
            }
            _ => host.eq_ignore_ascii_case(common),
        };
        if presented.iter().any(fits) {
            return Ok(());
        }
        Err(Flaw::NotValidForNameContext { expected: name.to_owned(), presented }.into())
    }
}

fn has_extension(certificate: &Certificate, id: ObjectIdentifier) -> bool {
    certificate
        .tbs_certificate()
        .extensions()
        .into_iter()
        .flatten()
        .any(|found| found.extn_id == id)
}

fn is_signature(
    algorithms: &[&dyn SignatureVerificationAlgorithm],
    signer: &Certificate,
    message: &[u8],
    signature: &[u8],
) -> bool {
    let key = signer.tbs_certificate().subject_public_key_info();
    let kind = key.algorithm.to_der().unwrap_or_default();
    algorithms.iter().any(|algorithm| {
        kind.ends_with(&algorithm.public_key_alg_id())
            && algorithm
                .verify_signature(key.subject_public_key.raw_bytes(), message, signature)
                .is_ok()
    })
}

/// Returns a certificate if it has version 1, from which rustls cannot even read the key.
fn of_version_1(der: &CertificateDer<'_>) -> Option<Certificate> {
    Certificate::from_der(der).ok().filter(|found| found.tbs_certificate().version() == Version::V1)
}

/// Returns the public key of a certificate if it has version 1.
pub(super) fn key_of_version_1(der: &CertificateDer<'_>) -> Option<Vec<u8>> {
    of_version_1(der)?.tbs_certificate().subject_public_key_info().to_der().ok()
}

impl ServerCertVerifier for TrustStore {
    fn verify_server_cert(
        &self,
        der: &CertificateDer<'_>,
        signers: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        _: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        if self.check != CertificateCheck::Nothing {
            let roots = &self.roots;
            let algorithms = self.algorithms.all;
            let chained = ParsedCertificate::try_from(der).and_then(|found| {
                verify_server_cert_signed_by_trust_anchor(&found, roots, signers, now, algorithms)
            });
            chained.or_else(|flaw| self.excuse(flaw, der, now))?;
        }
        if self.check == CertificateCheck::Name {
            self.check_name(der, name)?;
        }
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        der: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        let Some(found) = of_version_1(der) else {
            return verify_tls12_signature(message, der, signed, &self.algorithms);
        };
        let mut schemes = self.algorithms.mapping.iter();
        let is_valid = schemes.any(|(scheme, algorithms)| {
            *scheme == signed.scheme
                && is_signature(algorithms, &found, message, signed.signature())
        });
        is_valid.then(HandshakeSignatureValid::assertion).ok_or_else(|| Flaw::BadSignature.into())
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        der: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        match key_of_version_1(der) {
            Some(key) => {
                verify_tls13_signature_with_raw_key(message, &key.into(), signed, &self.algorithms)
            }
            None => verify_tls13_signature(message, der, signed, &self.algorithms),
        }
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}

#[derive(Debug)]
struct TrustInClients {
    trust: TrustStore,
    chains: Arc<dyn ClientCertVerifier>,
}

impl ClientCertVerifier for TrustInClients {
    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        self.chains.root_hint_subjects()
    }

    fn verify_client_cert(
        &self,
        der: &CertificateDer<'_>,
        signers: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        self.chains.verify_client_cert(der, signers, now).or_else(|flaw| {
            self.trust.excuse(flaw, der, now).map(|()| ClientCertVerified::assertion())
        })
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        der: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.trust.verify_tls12_signature(message, der, signed)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        der: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.trust.verify_tls13_signature(message, der, signed)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.trust.supported_verify_schemes()
    }
}

/// Adds a way out to the text of a failed connection, if a certificate is the reason. The settings
/// `trust` and `certificate` name the trusted certificates and the client's own.
pub(crate) fn with_hint(reason: String, [trust, certificate]: [&str; 2]) -> String {
    let has = |words: &[&str]| words.iter().any(|word| reason.contains(word));
    if has(&["UnknownIssuer", "CaUsedAsEndEntity", "UnsupportedCertVersion", "BadSignature"]) {
        format!("{reason}. Name a file with the server's certificate or its signer in {trust}")
    } else if has(&["CertificateRequired", "UnknownCA", "UnsupportedCertificate", "client certif"])
    {
        format!("{reason}. Name a certificate that the server accepts in {certificate}")
    } else {
        reason
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use rcgen::{BasicConstraints, CertificateParams, IsCa, Issuer, KeyPair, date_time_ymd};

    use super::*;

    #[test]
    fn a_listed_certificate_holds_for_its_names_and_its_time_only() {
        let authority = Issuer::new(CertificateParams::default(), KeyPair::generate().unwrap());
        let make = |is_ca| {
            let mut settings = CertificateParams::new(["db".into()]).unwrap();
            settings.not_before = date_time_ymd(2000, 1, 1);
            settings.not_after = date_time_ymd(2010, 1, 1);
            settings.is_ca = is_ca;
            settings.signed_by(&KeyPair::generate().unwrap(), &authority).unwrap()
        };
        for is_ca in [IsCa::NoCa, IsCa::Ca(BasicConstraints::Unconstrained)] {
            let listed = make(is_ca);
            let other = make(IsCa::NoCa);
            let trust = || TrustStore::parse(Path::new("file"), listed.pem().as_bytes()).unwrap();
            let at = |year: u64| {
                UnixTime::since_unix_epoch(Duration::from_hours((year - 1970) * 365 * 24))
            };
            let accepts = |trust: TrustStore, der, name: &'static str, year| {
                trust.verify_server_cert(der, &[], &name.try_into().unwrap(), &[], at(year)).is_ok()
            };
            let clients = trust().in_clients().unwrap();
            let lets_in = |der, year| clients.verify_client_cert(der, &[], at(year)).is_ok();

            assert!(accepts(trust(), listed.der(), "db", 2005) && lets_in(listed.der(), 2005));
            assert!(!accepts(trust(), other.der(), "db", 2005) && !lets_in(other.der(), 2005));
            assert!(!accepts(trust(), listed.der(), "web", 2005));
            assert!(accepts(trust().checking(CertificateCheck::Signer), listed.der(), "web", 2005));
            for year in [1995, 2015] {
                assert!(
                    !accepts(trust(), listed.der(), "db", year) && !lets_in(listed.der(), year)
                );
            }
        }
    }
}
