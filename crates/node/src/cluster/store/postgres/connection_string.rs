//! Reads the parameters of a connection as libpq does: from the address, then from its service, then
//! from the variables.
//!
//! Errors name parameters but no values, since a misplaced password may be in any of them.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use percent_encoding::percent_decode_str;

use crate::log::LogError;

/// The parameters, and their variables.
const KNOWN: [(&str, &str); 32] = [
    ("host", "PGHOST"),
    ("hostaddr", "PGHOSTADDR"),
    ("port", "PGPORT"),
    ("dbname", "PGDATABASE"),
    ("user", "PGUSER"),
    ("password", "PGPASSWORD"),
    ("passfile", "PGPASSFILE"),
    ("service", "PGSERVICE"),
    ("options", "PGOPTIONS"),
    ("application_name", "PGAPPNAME"),
    ("channel_binding", "PGCHANNELBINDING"),
    ("gssencmode", "PGGSSENCMODE"),
    ("sslmode", "PGSSLMODE"),
    ("sslnegotiation", "PGSSLNEGOTIATION"),
    ("sslrootcert", "PGSSLROOTCERT"),
    ("sslcert", "PGSSLCERT"),
    ("sslkey", "PGSSLKEY"),
    ("sslsni", "PGSSLSNI"),
    ("ssl_min_protocol_version", "PGSSLMINPROTOCOLVERSION"),
    ("keepalives", ""),
    ("keepalives_idle", ""),
    ("keepalives_interval", ""),
    ("keepalives_count", ""),
    ("keepalives_retries", ""),
    ("tcp_user_timeout", ""),
    ("schema", ""),
    // A node has its own way for each of these.
    ("client_encoding", ""),
    ("connect_timeout", ""),
    ("fallback_application_name", ""),
    ("load_balance_hosts", ""),
    ("sslcompression", ""),
    ("target_session_attrs", ""),
];

/// The variables that ask for a check that a node does not make.
const UNSUPPORTED: [&str; 4] = ["PGSSLCRL", "PGSSLCRLDIR", "PGREQUIREAUTH", "PGREQUIREPEER"];

/// The parameters of a connection, by their names.
#[derive(Default)]
pub(super) struct ConnectionParameters {
    values: BTreeMap<&'static str, String>,
    home: Option<PathBuf>,
    /// The files that may define a service: the user's, then the system's.
    service_files: Vec<PathBuf>,
}

/// One of the servers that the parameters name.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct PostgresHost {
    /// A name, an IP address, or the folder of a socket.
    pub(super) name: String,
    /// The IP address to use instead of looking the name up, or an empty text.
    pub(super) address: String,
    pub(super) port: u16,
}

impl PostgresHost {
    pub(super) fn is_socket(&self) -> bool {
        self.address.is_empty() && self.name.starts_with('/')
    }
}

pub(super) fn unsuitable(problem: impl Into<String>) -> LogError {
    LogError::Unsuitable(problem.into())
}

/// Returns the files with keys or passwords that an address, its service or the variables name.
#[cfg(feature = "static-files")]
pub(crate) fn secret_files(address: &str) -> Vec<PathBuf> {
    let variable = |name: &str| std::env::var(name).ok();
    // The attempt to connect reports what is wrong with an address.
    let parameters = ConnectionParameters::read(address, variable).unwrap_or_default();
    let named = ["passfile", "sslkey"].into_iter().filter_map(|name| parameters.get(name));
    named.map(PathBuf::from).chain(parameters.service_files.iter().cloned()).collect()
}

impl ConnectionParameters {
    /// Reads a URL, or `NAME=VALUE` with spaces between.
    pub(super) fn read(
        address: &str,
        variable: impl Fn(&str) -> Option<String>,
    ) -> Result<Self, LogError> {
        let variable = |name: &str| variable(name).filter(|value| !value.is_empty());
        let mut found = Self { home: variable("HOME").map(PathBuf::from), ..Self::default() };
        match ["postgres://", "postgresql://"].iter().find_map(|it| address.strip_prefix(it)) {
            Some(rest) => found.read_url(rest)?,
            None => found.read_pairs(address)?,
        }
        let own =
            variable("PGSERVICEFILE").map(PathBuf::from).or(found.at_home(".pg_service.conf"));
        let system = variable("PGSYSCONFDIR").map(|it| Path::new(&it).join("pg_service.conf"));
        found.service_files = own.into_iter().chain(system).collect();
        if let Some(service) = found.values.get("service").cloned().or(variable("PGSERVICE")) {
            found.read_service(&service)?;
        }
        for (name, of) in KNOWN.into_iter().filter(|(_, of)| !of.is_empty()) {
            if let Some(value) = variable(of) {
                found.values.entry(name).or_insert(value);
            }
        }
        match UNSUPPORTED.into_iter().find(|name| variable(name).is_some()) {
            Some(name) => Err(unsuitable(format!("a node cannot do what {name} asks: unset it"))),
            None => Ok(found),
        }
    }

    /// Returns the value of a parameter, unless it is empty.
    pub(super) fn get(&self, name: &str) -> Option<&str> {
        self.values.get(name).map(String::as_str).filter(|value| !value.is_empty())
    }

    /// Returns the value of a parameter, which has to be one of a few.
    pub(super) fn choice(&self, name: &str, values: &[&str]) -> Result<Option<&str>, LogError> {
        match self.get(name) {
            Some(value) if !values.contains(&value) => {
                Err(unsuitable(format!("expected one of {} as {name}", values.join(", "))))
            }
            value => Ok(value),
        }
    }

    /// Returns a file in the user's folder, if it exists.
    pub(super) fn at_home(&self, file: &str) -> Option<PathBuf> {
        Some(self.home.as_ref()?.join(file)).filter(|file| file.exists())
    }

    /// Returns the servers. Without a name, it is the socket of this machine.
    pub(super) fn hosts(&self) -> Result<Vec<PostgresHost>, LogError> {
        let list = |name| self.get(name).map_or(Vec::new(), |all| all.split(',').collect());
        let names = list("host");
        let addresses = list("hostaddr");
        let ports = list("port");
        let count = names.len().max(addresses.len()).max(1);
        let fits = |length| length == 0 || length == count;
        if !(fits(names.len()) && fits(addresses.len()) && (fits(ports.len()) || ports.len() == 1))
        {
            return Err(unsuitable("expected as many of port and hostaddr as there are hosts"));
        }
        let host = |index: usize| {
            let [name, address] = [&names, &addresses].map(|all| *all.get(index).unwrap_or(&""));
            let port = ports.get(index).or(ports.first()).filter(|port| !port.is_empty());
            let port = port.map_or(Ok(5432), |port| port.parse());
            let Some(port) = port.ok().filter(|_| !name.contains('@')) else {
                return Err(unsuitable(
                    "expected postgres://USER:PASSWORD@HOST:PORT,HOST:PORT/NAME, with %40 for an @ \
                     in the password",
                ));
            };
            let name = [name, address].into_iter().find(|name| !name.is_empty());
            Ok(PostgresHost {
                name: name.unwrap_or_else(usual_host).into(),
                address: address.into(),
                port,
            })
        };
        (0..count).map(host).collect()
    }

    /// Returns the password of a user, if need be from the file of passwords.
    pub(super) fn password(&self, host: &PostgresHost, user: &str) -> Option<String> {
        if let Some(password) = self.get("password") {
            return Some(password.into());
        }
        let file = self.get("passfile").map(PathBuf::from).or_else(|| self.at_home(".pgpass"))?;
        let port = host.port.to_string();
        let wanted: [&str; 4] = [&host.name, &port, self.get("dbname").unwrap_or(user), user];
        fs::read_to_string(file).ok()?.lines().find_map(|line| {
            let mut rest = line;
            let fits = wanted.iter().enumerate().all(|(index, wanted)| {
                let is_any = rest.starts_with("*:");
                let field = take_until(&mut rest, |next| next == ':').0;
                is_any
                    || field == *wanted
                    || (index == 0 && host.is_socket() && field == "localhost")
            });
            fits.then(|| take_until(&mut rest, |next| next == ':').0)
        })
    }

    fn read_url(&mut self, mut rest: &str) -> Result<(), LogError> {
        let decoded = |text: &str| {
            let decoded = percent_decode_str(text).decode_utf8();
            decoded.map(String::from).map_err(|_| unsuitable("expected UTF-8 in the address"))
        };
        // A password may have a bare `/` or `?`, and the value of a parameter a bare `@`.
        let is_pair =
            |pair: &str| pair.split_once('=').is_some_and(|(name, _)| known(name).is_ok());
        let is_login = |login: &str| !login.split(['?', '&']).skip(1).any(is_pair);
        if let Some((login, after)) = rest.split_once('@').filter(|(login, _)| is_login(login)) {
            let (user, password) = login.split_once(':').unwrap_or((login, ""));
            self.values.extend([("user", decoded(user)?), ("password", decoded(password)?)]);
            rest = after;
        }
        let (rest, query) = rest.split_once('?').unwrap_or((rest, ""));
        let (hosts, database) = rest.split_once('/').unwrap_or((rest, ""));
        let mut names = Vec::new();
        let mut ports = Vec::new();
        for host in hosts.split(',') {
            let with_port = host.rsplit_once(':').filter(|_| !host.ends_with(']'));
            let (name, port) = with_port.unwrap_or((host, ""));
            names.push(decoded(name.trim_matches(['[', ']']))?);
            ports.push(decoded(port)?);
        }
        self.values.extend([("host", names.join(",")), ("dbname", decoded(database)?)]);
        if ports.iter().any(|port| !port.is_empty()) {
            self.values.insert("port", ports.join(","));
        }
        self.values.retain(|_, value| !value.is_empty());
        let mut given = BTreeMap::<&str, String>::new();
        for pair in query.split('&').filter(|pair| !pair.is_empty()) {
            let pair = if pair == "ssl=true" { "sslmode=require" } else { pair };
            let (name, value) = pair.split_once('=').ok_or_else(no_pair)?;
            let name = known(&decoded(name)?)?;
            let value = decoded(value)?;
            // The first release adds up repeated ones.
            let is_list = ["host", "hostaddr", "port"].contains(&name);
            let all = given.get(name).filter(|_| is_list).map(|all| format!("{all},{value}"));
            given.insert(name, all.unwrap_or(value));
        }
        self.values.append(&mut given);
        Ok(())
    }

    fn read_pairs(&mut self, mut rest: &str) -> Result<(), LogError> {
        while !rest.trim().is_empty() {
            let (name, after) = rest.split_once('=').ok_or_else(no_pair)?;
            rest = after.trim_start();
            let value = if let Some(quoted) = rest.strip_prefix('\'') {
                rest = quoted;
                let (value, is_closed) = take_until(&mut rest, |next| next == '\'');
                is_closed.then_some(value).ok_or_else(no_pair)?
            } else {
                take_until(&mut rest, char::is_whitespace).0
            };
            self.values.insert(known(name.trim())?, value);
        }
        Ok(())
    }

    /// Adds the parameters of a service, from the first file that has it.
    fn read_service(&mut self, service: &str) -> Result<(), LogError> {
        let heading = format!("[{service}]");
        for text in self.service_files.iter().filter_map(|file| fs::read_to_string(file).ok()) {
            let mut lines = text.lines().map(str::trim);
            if !lines.any(|line| line == heading) {
                continue;
            }
            let lines = lines.take_while(|line| !line.starts_with('['));
            for line in lines.filter(|line| !line.is_empty() && !line.starts_with('#')) {
                let (name, value) = line.split_once('=').ok_or_else(no_pair)?;
                self.values.entry(known(name.trim())?).or_insert_with(|| value.into());
            }
            return Ok(());
        }
        Err(unsuitable(format!("expected {heading} in PGSERVICEFILE or ~/.pg_service.conf")))
    }
}

/// Returns the place at which builds of libpq look for a server.
fn usual_host<'a>() -> &'a str {
    let folders = ["/var/run/postgresql", "/tmp"].into_iter().filter(|_| cfg!(unix));
    folders.into_iter().find(|folder| Path::new(folder).is_dir()).unwrap_or("localhost")
}

fn known(name: &str) -> Result<&'static str, LogError> {
    let found = KNOWN.into_iter().map(|(known, _)| known).find(|known| *known == name);
    found.ok_or_else(|| {
        if !name.bytes().all(|byte| byte.is_ascii_alphabetic() || byte == b'_') {
            return no_pair();
        }
        unsuitable(format!(
            "a node does not have the parameter `{name}`: see docs/operate/stores.md"
        ))
    })
}

fn no_pair() -> LogError {
    unsuitable("expected each parameter of the address as NAME=VALUE")
}

/// Takes the text up to an end that has no backslash before it. Returns it, and true if it had one.
fn take_until(rest: &mut &str, is_end: impl Fn(char) -> bool) -> (String, bool) {
    let mut characters = rest.chars();
    let mut text = String::new();
    let has_end = loop {
        match characters.next() {
            Some('\\') => text.extend(characters.next()),
            Some(next) if !is_end(next) => text.push(next),
            end => break end.is_some(),
        }
    };
    *rest = characters.as_str();
    (text, has_end)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(address: &str, variables: &[(&str, &str)]) -> Result<ConnectionParameters, LogError> {
        let variables: BTreeMap<_, _> = variables.iter().copied().collect();
        ConnectionParameters::read(address, |name| variables.get(name).map(|value| (*value).into()))
    }

    /// Returns the parameters but for hosts, then each host.
    fn shown(address: &str, variables: &[(&str, &str)]) -> String {
        let found = read(address, variables).unwrap();
        let others = found.values.iter().filter(|(name, _)| !["host", "port"].contains(name));
        let hosts = found.hosts().unwrap().into_iter().map(|it| format!("{}:{}", it.name, it.port));
        others
            .map(|(name, value)| format!("{name}={value}"))
            .chain(hosts)
            .collect::<Vec<_>>()
            .join(" ")
    }

    #[test]
    fn addresses_are_read_as_libpq_reads_them() {
        for (address, expected) in [
            ("postgres://a:1,[::1]:2,[::2],b/x", "dbname=x a:1 ::1:2 ::2:5432 b:5432"),
            ("postgresql://ann:p%40%2Fs@a", "password=p@/s user=ann a:5432"),
            ("postgres://ann:p/s?w=d@a", "password=p/s?w=d user=ann a:5432"),
            (
                "postgres://a/x?user=ann@shop&ssl=true",
                "dbname=x sslmode=require user=ann@shop a:5432",
            ),
            ("postgres://%2Frun%2Fpg:7", "/run/pg:7"),
            ("postgres://ann@:7?host=/run/pg", "user=ann /run/pg:7"),
            ("postgres://?host=a&host=b&port=1&port=2", "a:1 b:2"),
            (
                r"host=a,b port = 7 password='it\'s a b' user=x\ y",
                "password=it's a b user=x y a:7 b:7",
            ),
            ("hostaddr=::1", "hostaddr=::1 ::1:5432"),
        ] {
            assert_eq!(shown(address, &[]), expected);
        }
        assert_eq!(shown("postgres://", &[]), format!("{}:5432", usual_host()));
    }

    #[test]
    fn the_address_goes_before_its_service_and_that_before_the_variables() {
        let home = tempfile::tempdir().unwrap();
        let services = "[other]\nport=1\n\n[shop]\n# Ours.\nhost=b\nuser=bob\n[last]\nport=2";
        fs::write(home.path().join(".pg_service.conf"), services).unwrap();
        let home = ("HOME", home.path().to_str().unwrap());
        let variables = [home, ("PGHOST", "c"), ("PGUSER", "cy"), ("PGPORT", "3")];

        assert_eq!(shown("postgres://a?service=shop", &variables), "service=shop user=bob a:3");
        assert_eq!(shown("postgres://", &variables), "user=cy c:3");
        assert!(read("service=none", &variables).is_err());
    }

    #[test]
    fn each_host_gets_the_first_password_that_fits() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let lines =
            "#a:*:*:*:no\na:1:*:bob:no\na:1:x:ann:one\\:\\\\\nlocalhost:*:*:*:two\n*:*:*:*:any";
        fs::write(&file, lines).unwrap();
        let variables = [("PGPASSFILE", file.path().to_str().unwrap())];
        let found = read("host=a,/run/pg,a port=1,1,2 dbname=x", &variables).unwrap();
        let hosts = found.hosts().unwrap();

        let passwords: Vec<_> =
            hosts.iter().filter_map(|host| found.password(host, "ann")).collect();
        assert_eq!(passwords, ["one:\\", "two", "any"]);
    }

    #[test]
    fn a_mistake_is_named_without_the_password() {
        for (address, variable, expected) in [
            ("postgres://ann:hush@a?sslcrl=x", "", "`sslcrl`"),
            ("postgres://ann:p@hush@a", "", "%40"),
            ("postgres://ann:hush", "", "HOST:PORT"),
            ("postgres://a?password=p&hush", "", "NAME=VALUE"),
            ("password=p hush host=a", "", "NAME=VALUE"),
            ("password='hush", "", "NAME=VALUE"),
            ("host=a,b,c port=1,2", "", "as many"),
            ("postgres://a", "PGSSLCRL", "PGSSLCRL"),
        ] {
            let hosts = read(address, &[(variable, "hush")]).and_then(|found| found.hosts());
            let text = hosts.unwrap_err().to_string();
            assert!(text.contains(expected) && !text.contains("hush"), "{address}: {text}");
        }
    }
}
