//! `everview certificate`: makes a self-signed certificate.

use std::io;
use std::path::{Path, PathBuf};

use everview_node::platform::os::{for_owner, naming};

/// Make a certificate for trying out TLS. Browsers warn of it until it is trusted
#[derive(Debug, clap::Args)]
pub(super) struct NewCertificate {
    /// The host names and addresses that it is for
    #[arg(value_name = "HOST", default_values = ["localhost", "127.0.0.1", "::1"])]
    hosts: Vec<String>,

    /// The file of the certificate; its private key gets the ending `.key`
    #[arg(long, value_name = "FILE", default_value = "everview.crt")]
    out: PathBuf,
}

impl NewCertificate {
    /// Writes the two files, unless there are such files. Returns the name of the key's file.
    pub(super) fn run(&self) -> io::Result<PathBuf> {
        let made = rcgen::generate_simple_self_signed(self.hosts.clone());
        let expected = "expected host names in ASCII, or addresses";
        let made = made.map_err(|error| io::Error::other(format!("{expected}: {error}")))?;
        let key = self.out.with_extension("key");
        write_new(&key, &made.signing_key.serialize_pem())?;
        write_new(&self.out, &made.cert.pem())?;
        Ok(key)
    }
}

/// Writes a file that only its owner can read.
fn write_new(file: &Path, text: &str) -> io::Result<()> {
    use std::io::Write as _;

    for_owner()
        .write(true)
        .create_new(true)
        .open(file)
        .and_then(|mut file| file.write_all(text.as_bytes()))
        .map_err(naming(file))
}
