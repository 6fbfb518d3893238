//! Gives each option of `serve` a variable and a place in a file. Their values become arguments, so
//! clap checks them as it checks the command line, which takes precedence.

use std::any::TypeId;
use std::collections::BTreeMap;
use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::{env, fs, io};

use clap::parser::ValueSource;
use clap::{Arg, ArgAction, ArgMatches, Command, CommandFactory as _, FromArgMatches as _};
use everview_node::auth::without_source;
use toml::{Table, Value};

use super::Arguments;

const PREFIX: &str = "EVERVIEW_";

/// The other commands that work on a node's data, and the options that they take from its settings.
const COMMANDS: [&str; 7] =
    ["backup", "restore", "import", "verify", "source", "compact", "retire"];
const SHARED: [&str; 7] =
    ["data", "log", "log-keys", "log-subjects", "log-trust", "log-certificate", "log-credentials"];

/// The variables that belong to no option of `serve`.
const OTHER_VARIABLES: [&str; 4] = ["KEY", "KEY_FILE", "TOKEN", "TO_LOG"];

const SOURCES: &str = "An option that is not given is taken from its variable, or else from the file \
                       of --config. EVERVIEW_…_FILE names a file with the value, as for a secret.";

/// The options that a command has from variables and from the file.
#[derive(Default)]
pub(super) struct ServeSettings {
    by_name: BTreeMap<String, Setting>,
    /// The file of `--config`, and the files that it or a variable names for a value.
    pub(super) files: Vec<PathBuf>,
}

struct Setting {
    /// The variable or the file.
    source: String,
    arguments: Vec<OsString>,
}

/// Why the arguments and settings of the process are unusable.
#[derive(Debug, thiserror::Error)]
pub(super) enum SettingsError {
    #[error("everview: --config {file}: {problem}")]
    ConfigFile { file: PathBuf, problem: String },
    #[error("everview: {origin}: {problem}")]
    Value { origin: String, problem: ValueError },
    #[error("{}", .0.join("\n"))]
    Usage(Vec<String>),
}

/// Why a variable or an entry of the file gives its option no value.
#[derive(Debug, thiserror::Error)]
pub(super) enum ValueError {
    #[error("expected this or {0}, found both")]
    SetTwice(String),
    #[error("expected UTF-8")]
    NotUtf8,
    #[error("{0} is empty")]
    EmptyFile(PathBuf),
    #[error("{0}: {1}")]
    UnreadableFile(PathBuf, io::Error),
    #[error("expected a value of the option, found {0}")]
    WrongType(&'static str),
    #[error("expected a value, or {{ file = \"…\" }}")]
    UnexpectedTable,
    #[error("expected true or false")]
    NotBoolean,
    #[error("expected a value, found an empty one: set it, or remove it")]
    Empty,
    #[error("expected a list of {expected} values, found {found}")]
    WrongCount { expected: usize, found: usize },
}

/// Returns the arguments of the process, completed by the settings. Prints help and exits if they
/// ask for that.
pub(super) fn read() -> Result<(Arguments, ServeSettings), SettingsError> {
    let words: Vec<_> = env::args_os().collect();
    // Only help and the version end this.
    let given = grammar(false).ignore_errors(true).try_get_matches_from(&words);
    let given = given.unwrap_or_else(|_| grammar(true).get_matches_from(&words));
    let settings = match given.subcommand() {
        Some((name, given)) if name == "serve" || COMMANDS.contains(&name) => {
            ServeSettings::read(name, given)?
        }
        _ => ServeSettings::default(),
    };
    // Before the others, which may end with `--`.
    let (first, rest) = words.split_at(words.len().min(2));
    let added = settings.by_name.values().flat_map(|setting| &setting.arguments);
    let parsed = grammar(false).try_get_matches_from(first.iter().chain(added).chain(rest));
    match parsed.and_then(|matches| Arguments::from_arg_matches(&matches)) {
        Ok(arguments) => Ok((arguments, settings)),
        Err(error) if !error.use_stderr() => error.exit(),
        Err(error) => {
            let text = error.to_string();
            let words: Vec<_> = text.split([' ', '\'', '\n']).collect();
            let named =
                settings.sources().filter(|(name, _)| words.contains(&&*format!("--{name}")));
            let notes = named.map(|(name, source)| format!("--{name} is set by {source}"));
            let lines = [text.trim_end().to_owned()].into_iter().chain(notes);
            Err(SettingsError::Usage(lines.collect()))
        }
    }
}

/// Returns the commands. With variables, their help names these.
fn grammar(has_variables: bool) -> Command {
    let config = Arg::new("config").long("config").value_name("FILE");
    let config = config.value_parser(clap::value_parser!(PathBuf));
    let config = config.help("A TOML file with options of `serve`, such as listen = \"[::]:4300\"");
    Arguments::command().mut_subcommands(|command| {
        let name = command.get_name().to_owned();
        if name != "serve" && !COMMANDS.contains(&&*name) {
            return command;
        }
        let command = command.next_help_heading(None).arg(config.clone());
        let command = if name == "serve" { command.after_help(SOURCES) } else { command };
        command.mut_args(|option| match name_of(&name, &option).map(variable_of) {
            Some(name) if has_variables => option.env(&*name.leak()).hide_env_values(true),
            Some(_) => option.env(None),
            None => option,
        })
    })
}

/// Returns the name of an option, if it can be set.
fn name_of<'a>(command: &str, option: &'a Arg) -> Option<&'a str> {
    // These commands read the node's own log, so its secrets are theirs.
    if option.get_long() == Some("secrets") && matches!(command, "verify" | "compact") {
        return Some("log-subjects");
    }
    option.get_long().filter(|name| match *name {
        "help" | "check" => false,
        "config" => true,
        // This is the folder of the new log, and not that of the node.
        "data" if command == "compact" => false,
        _ => {
            !option.is_hide_set()
                && (matches!(command, "serve" | "source") || SHARED.contains(name))
        }
    })
}

fn variable_of(option: &str) -> String {
    format!("{PREFIX}{}", option.to_uppercase().replace('-', "_"))
}

/// Returns the options of a command that can be set, each after its name.
fn options(command: &str) -> BTreeMap<String, Arg> {
    let mut all = grammar(false);
    all.build();
    let options = all.find_subcommand(command).into_iter().flat_map(Command::get_arguments);
    options.filter_map(|option| Some((name_of(command, option)?.into(), option.clone()))).collect()
}

impl ServeSettings {
    fn read(command: &str, given: &ArgMatches) -> Result<Self, SettingsError> {
        let named = env::var_os(variable_of("config")).map(PathBuf::from);
        let file = given.get_one::<PathBuf>("config").or(named.as_ref());
        let mut table = file.map(|file| read_table(file)).transpose()?.unwrap_or_default();
        let folder = file.and_then(|file| file.parent()).unwrap_or(Path::new(""));
        let files = file.cloned().into_iter().chain(value_files(&table, folder)).collect();
        let mut settings = BTreeMap::new();
        for (name, option) in options(command) {
            let source = given.value_source(option.get_id().as_str());
            if source == Some(ValueSource::CommandLine) || name == "config" {
                continue;
            }
            let (source, values) =
                match (from_variable(&name, &option), file.zip(table.remove(&name))) {
                    (Some(found), _) => found,
                    (None, Some((file, value))) => (
                        format!("`{name}` in {}", file.display()),
                        from_table(value, &option, folder),
                    ),
                    (None, None) => continue,
                };
            let arguments = values.and_then(|values| arguments(&option, values));
            let arguments = arguments
                .map_err(|problem| SettingsError::Value { origin: source.clone(), problem })?;
            settings.insert(name, Setting { source, arguments });
        }
        if matches!(command, "import" | "verify") {
            // These work on one log, and the settings must not put another in its place.
            let has = |id| matches!(given.try_contains_id(id), Ok(true));
            let has_store = has("log") || settings.contains_key("log");
            settings.retain(|name, _| {
                let unlocks = name == "log-keys" || name == "log-subjects";
                !(has("node") || has("file") && !unlocks || has_store && name == "data")
            });
        }
        Ok(Self { by_name: settings, files })
    }

    /// Returns the names of the options, each with its source.
    pub(super) fn sources(&self) -> impl Iterator<Item = (&str, &str)> {
        self.by_name.iter().map(|(name, setting)| (&**name, &*setting.source))
    }

    /// Returns the names of the options that other settings give other values.
    pub(super) fn differences<'a>(&'a self, other: &'a Self) -> Vec<&'a str> {
        let of = |settings: &'a Self, name: &str| {
            settings.by_name.get(name).map_or(&[][..], |it| &it.arguments)
        };
        let added = other.by_name.keys().filter(|name| !self.by_name.contains_key(*name));
        let names = self.by_name.keys().chain(added).map(String::as_str);
        names.filter(|name| of(self, name) != of(other, name)).collect()
    }
}

/// Returns the variables that look like settings and are none, as after a slip of the pen.
pub(super) fn unknown_variables() -> Vec<String> {
    let known: Vec<_> = options("serve").keys().map(|name| variable_of(name)).collect();
    let is_unknown = |name: &String| {
        let own = name.strip_suffix("_FILE").unwrap_or(name);
        name.strip_prefix(PREFIX).is_some_and(|rest| !OTHER_VARIABLES.contains(&rest))
            && !known.iter().any(|known| known == name || known == own)
            // Kubernetes sets these for each service whose name begins like ours.
            && !name.contains("_PORT")
            && !name.contains("_SERVICE_")
    };
    env::vars_os().filter_map(|(name, _)| name.into_string().ok()).filter(is_unknown).collect()
}

/// Returns the files that variables and the entries of the file name in place of values.
fn value_files(table: &Table, folder: &Path) -> Vec<PathBuf> {
    let names = options("serve").into_keys().chain(["key".into()]);
    let of_variables = names.filter_map(|name| env::var_os(variable_of(&name) + "_FILE"));
    let of_table = table.values().filter_map(|value| value.get("file")?.as_str());
    of_variables.map(PathBuf::from).chain(of_table.map(|file| folder.join(file))).collect()
}

fn read_table(file: &Path) -> Result<Table, SettingsError> {
    let failed = |problem: String| SettingsError::ConfigFile { file: file.into(), problem };
    let text = fs::read_to_string(file).map_err(|error| failed(error.to_string()))?;
    let table: Table = toml::from_str(&text).map_err(|error| failed(without_source(&error)))?;
    let known = options("serve");
    match table.keys().find(|name| !known.contains_key(*name) || *name == "config") {
        Some(name) => {
            let known: Vec<_> = known.into_keys().filter(|name| name != "config").collect();
            Err(failed(format!("`{name}` is no option: expected one of {}", known.join(", "))))
        }
        None => Ok(table),
    }
}

type SettingValues = Result<Vec<OsString>, ValueError>;

/// Returns the variable that sets an option, and its values.
fn from_variable(name: &str, option: &Arg) -> Option<(String, SettingValues)> {
    let plain = variable_of(name);
    let with_file = format!("{plain}_FILE");
    Some(match (env::var_os(&plain), env::var_os(&with_file)) {
        (Some(_), Some(_)) => (plain, Err(ValueError::SetTwice(with_file))),
        (Some(text), None) => {
            let text = text.into_string().map_err(|_| ValueError::NotUtf8);
            (plain, text.map(|text| split(&text, option)))
        }
        (None, Some(file)) => (with_file, from_file(Path::new(&file), option)),
        (None, None) => return None,
    })
}

fn from_file(file: &Path, option: &Arg) -> SettingValues {
    match fs::read_to_string(file) {
        Ok(text) if text.trim().is_empty() => Err(ValueError::EmptyFile(file.into())),
        Ok(text) => Ok(split(text.trim(), option)),
        Err(error) => Err(ValueError::UnreadableFile(file.into(), error)),
    }
}

fn is_list(option: &Arg) -> bool {
    matches!(option.get_action(), ArgAction::Append)
}

fn split(text: &str, option: &Arg) -> Vec<OsString> {
    if !is_list(option) {
        return vec![text.into()];
    }
    text.split([',', '\n']).map(str::trim).filter(|it| !it.is_empty()).map(Into::into).collect()
}

/// Returns the values of an entry of the file. Paths begin at the file's folder.
fn from_table(value: Value, option: &Arg, folder: &Path) -> SettingValues {
    let is_path = option.get_value_parser().type_id() == TypeId::of::<PathBuf>();
    let single = |value| match value {
        Value::String(text) if is_path && !text.is_empty() => Ok(folder.join(text).into()),
        Value::String(text) => Ok(text.into()),
        Value::Integer(_) | Value::Float(_) | Value::Boolean(_) if !is_path => {
            Ok(value.to_string().into())
        }
        other => Err(ValueError::WrongType(other.type_str())),
    };
    match value {
        Value::Array(values) if is_list(option) => values.into_iter().map(single).collect(),
        Value::Table(table) => match table.get("file").and_then(Value::as_str) {
            Some(file) if table.len() == 1 => from_file(&folder.join(file), option),
            _ => Err(ValueError::UnexpectedTable),
        },
        value => single(value).map(|value| vec![value]),
    }
}

/// Returns the arguments that give an option these values.
fn arguments(option: &Arg, values: Vec<OsString>) -> SettingValues {
    let flag = format!("--{}", option.get_long().unwrap_or_default());
    let range = option.get_num_args().unwrap_or_default();
    if let ([value], 0) = (&values[..], range.min_values()) {
        let is_flag = !range.takes_values();
        match (value.to_ascii_lowercase().to_str(), is_flag) {
            (Some("true"), _) | (Some("1" | "yes" | "on"), true) => {
                return Ok(vec![flag.into()]);
            }
            (Some("false" | ""), _) | (Some("0" | "no" | "off"), true) => return Ok(Vec::new()),
            (_, true) => return Err(ValueError::NotBoolean),
            _ => {}
        }
    }
    // An access file that a template has left out must not open the node.
    if values.iter().any(|value| value.is_empty()) || values.is_empty() && 1 < range.min_values() {
        return Err(ValueError::Empty);
    }
    match range.min_values() {
        count @ 2.. if count == values.len() => Ok([vec![flag.into()], values].concat()),
        count @ 2.. => Err(ValueError::WrongCount { expected: count, found: values.len() }),
        _ => {
            let joined = |value| [OsString::from(format!("{flag}=")), value].into_iter().collect();
            Ok(values.into_iter().map(joined).collect())
        }
    }
}
