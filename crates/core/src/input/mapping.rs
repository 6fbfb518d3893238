//! Reads a record's envelope: the mapping says which of its fields holds which part of the event.

use alloc::borrow::Cow;
use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::ops::Range;

use super::times::{self, TimeDetector};
use super::{NoticeKind, Reader, RefuseReason};
use crate::NewEvent;
use crate::encoding::json::{Json, JsonError, JsonScanner, ScannedValue};
use crate::log::event::{DEFAULT_TYPE, attributes_of};
use crate::log::{EnvelopePaths, EnvelopeRole, ParsedRecord};
use crate::suggest::closest;

/// The envelope mapping: for each part of an event, the field of the record that holds it.
///
/// A field is a name or a path such as `meta.type`. A name that contains dots is put in double
/// quotes.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[cfg_attr(feature = "serde-mapping", derive(serde::Serialize, serde::Deserialize))]
pub struct Mapping {
    /// The event's id. By default it is the number of the record in its input.
    pub id: Option<String>,
    /// The event's source. By default it is the name of the input.
    pub source: Option<String>,
    /// The event's type. By default it is `record`.
    pub event_type: Option<String>,
    /// The event's stream. By default it is the source.
    pub subject: Option<String>,
    /// The time when it happened, as a text or a number. By default the event has none.
    /// `Date+Time` joins outermost fields, unless one has that very name.
    pub time: Option<String>,
    /// The sequence number that the source gives the event. A gap or a step back in these numbers
    /// is noticed.
    pub sequence: Option<String>,
    /// The event's data. By default it is the whole record.
    pub data: Option<String>,
}

/// A field of a mapping that is not a valid path.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("`{field}`: expected names separated by dots, each plain or in double quotes")]
pub struct MappingError {
    /// The field as it was given.
    pub field: String,
}

impl Mapping {
    /// Returns the mapping for CloudEvents 1.0.
    pub fn cloud_events() -> Self {
        Self {
            id: Some("id".into()),
            source: Some("source".into()),
            event_type: Some("type".into()),
            subject: Some("subject".into()),
            time: Some("time".into()),
            sequence: Some("sequence".into()),
            data: Some("data".into()),
        }
    }

    /// Returns the names in the path of a field.
    ///
    /// # Errors
    ///
    /// When it is not a valid path.
    #[doc(hidden)]
    pub fn path(field: &str) -> Result<Vec<String>, MappingError> {
        parse_path(field)
    }

    pub(super) fn compile(&self) -> Result<CompiledMapping, MappingError> {
        let path = |field: &Option<String>| field.as_deref().map(parse_path).transpose();
        let is_open = *self != Self::default() && *self != Self::cloud_events();
        Ok(CompiledMapping {
            is_open,
            ..CompiledMapping::new([
                path(&self.id)?,
                path(&self.source)?,
                path(&self.event_type)?,
                path(&self.subject)?,
                path(&self.time)?,
                path(&self.sequence)?,
                path(&self.data)?,
            ])
        })
    }
}

impl Reader {
    /// Gives a record the default id, source or type if its own is empty, with a notice, instead of
    /// refusing the record. This suits a mapping that was guessed from the first records, since
    /// later ones may have gaps. CloudEvents are still refused without these attributes.
    ///
    /// ```
    /// use everview_core::{Engine, Format, Mapping, Position, Reader};
    ///
    /// let mapping = Mapping { event_type: Some("kind".into()), ..Mapping::default() };
    /// let mut engine = Engine::default();
    /// let reader = Reader::new(Format::Csv, &mapping, "/in", engine.limits())?;
    /// engine.read(&mut reader.with_empty_fields_allowed(), b"kind,n\nSold,1\n,2\n");
    /// assert_eq!(engine.log().get(Position::new(2)).unwrap().event_type, "record");
    /// # Ok::<(), everview_core::MappingError>(())
    /// ```
    #[must_use]
    pub fn with_empty_fields_allowed(mut self) -> Self {
        let mut paths = self.mapping.paths.iter().zip(CLOUD_EVENT_FIELDS);
        self.mapping.allows_empty =
            !paths.all(|(path, name)| path.as_ref().is_some_and(|path| *path == [name]));
        self
    }
}

impl NewEvent {
    /// Reads an event with all its attributes from CloudEvents 1.0 JSON. Without `data`, its data is `null`.
    /// Without `subject`, its stream is named like its source. An `epoch` and the `sequence` beside it are left
    /// out, since [`Event::to_json`](crate::Event::to_json) adds them for the event's place in one log.
    ///
    /// ```
    /// use everview::NewEvent;
    ///
    /// let json = r#"{"specversion":"1.0","id":"1","source":"/shop","type":"Paid","subject":"order-1"}"#;
    /// let event = NewEvent::from_json(json)?;
    /// assert_eq!((&*event.subject, &*event.data), ("order-1", "null"));
    /// assert!(NewEvent::from_json("{}").is_err());
    /// # Ok::<(), everview_core::RefuseReason>(())
    /// ```
    ///
    /// # Errors
    ///
    /// Returns the reason if it cannot be read.
    pub fn from_json(json: &str) -> Result<Self, RefuseReason> {
        let event = EventParser::default().parse(json)?;
        let mut attributes = attributes_of(Json::parse(json)?);
        if attributes.iter().any(|(name, _)| name == "epoch") {
            attributes.retain(|(name, _)| name != "epoch" && name != "sequence");
        }
        Ok(Self { attributes, ..event })
    }
}

/// Reads events like [`NewEvent::from_json`], but more quickly and without [`NewEvent::attributes`]. It serves
/// those who keep the JSON beside the event.
#[doc(hidden)]
#[derive(Debug)]
pub struct EventParser(CompiledMapping);

impl Default for EventParser {
    fn default() -> Self {
        Self(CompiledMapping::new(CLOUD_EVENT_FIELDS.map(|name| Some([name.to_string()].into()))))
    }
}

impl EventParser {
    /// Creates a parser for records with another envelope.
    ///
    /// # Errors
    ///
    /// When a field is not a valid path.
    pub fn mapped(mapping: &Mapping) -> Result<Self, MappingError> {
        mapping.compile().map(Self)
    }

    /// Returns the outermost fields that it reads.
    pub fn fields(&self) -> impl Iterator<Item = &String> {
        self.0.paths.iter().flatten().filter_map(|path| path.first())
    }

    /// Reads an event from CloudEvents 1.0 JSON.
    ///
    /// # Errors
    ///
    /// Returns the reason if it cannot be read.
    pub fn parse(&mut self, json: &str) -> Result<NewEvent, RefuseReason> {
        let ParsedRecord { id, source, event_type, subject, time, raw, data, .. } =
            self.0.read(json, "", 0)?;
        let data = if data.is_empty() { "null" } else { &raw[data] };
        Ok(NewEvent {
            id: id.into(),
            source: source.into(),
            event_type: event_type.into(),
            subject: subject.into(),
            time,
            data: data.into(),
            attributes: Vec::new(),
        })
    }
}

pub(super) fn is_scalar(value: Json<'_>) -> bool {
    !value.is_null() && !value.text().starts_with(['{', '['])
}

/// Returns a name as a field of a mapping, in quotes if it needs them.
pub(super) fn quote_field(name: &str) -> String {
    if name.contains(['.', '"']) { crate::quote_name(name) } else { name.to_string() }
}

fn parse_path(field: &str) -> Result<Vec<String>, MappingError> {
    let error = || MappingError { field: field.to_string() };
    let mut path = Vec::new();
    let mut rest = field;
    loop {
        let name = if let Some(quoted) = rest.strip_prefix('"') {
            let mut end = quoted.find('"').ok_or_else(error)?;
            while quoted[end + 1..].starts_with('"') {
                end += 2 + quoted[end + 2..].find('"').ok_or_else(error)?;
            }
            rest = &quoted[end + 1..];
            quoted[..end].replace("\"\"", "\"")
        } else {
            let end = rest.find('.').unwrap_or(rest.len());
            let name = rest[..end].to_string();
            rest = &rest[end..];
            name
        };
        if name.is_empty() {
            return Err(error());
        }
        path.push(name);
        if rest.is_empty() {
            return Ok(path);
        }
        rest = rest.strip_prefix('.').ok_or_else(error)?;
    }
}

/// The attributes of CloudEvents, in the order of [`EnvelopeRole`].
const CLOUD_EVENT_FIELDS: [&str; 7] =
    ["id", "source", "type", "subject", "time", "sequence", "data"];

/// A mapping with its fields as paths, and what was found in the records so far.
#[derive(Debug, Clone)]
pub(super) struct CompiledMapping {
    paths: Arc<EnvelopePaths>,
    /// The fields of the last record in their order, because the next record mostly has the same.
    /// Each is written as in the record, with its comma and colon. The bits are the roles whose
    /// path begins with this field.
    shape: Vec<(String, u8)>,
    /// Some fields are still open, and the first record decides them: see [`Self::complete`].
    is_open: bool,
    /// The roles whose fields were found in some record, one bit each.
    found: u8,
    /// The first record, in which similar names are looked for if a field is missing.
    example: Option<String>,
    ignores_times: bool,
    /// See [`Reader::with_empty_fields_allowed`].
    allows_empty: bool,
    /// A role that got its default in the last record, since its field was empty.
    empty_role: Option<EnvelopeRole>,
    pub(super) times: TimeDetector,
}

impl EnvelopeRole {
    /// Returns the name of the role in messages.
    const fn name(self) -> &'static str {
        match self {
            Self::Id => "id",
            Self::Source => "source",
            Self::Type => "type",
            Self::Subject => "stream",
            Self::Time => "time",
            Self::Sequence => "sequence",
            Self::Data => "data",
        }
    }
}

impl CompiledMapping {
    fn new(paths: EnvelopePaths) -> Self {
        let shape = Vec::new();
        let times = TimeDetector::default();
        Self {
            paths: paths.into(),
            shape,
            is_open: false,
            found: 0,
            example: None,
            ignores_times: false,
            allows_empty: false,
            empty_role: None,
            times,
        }
    }

    pub(super) const fn paths(&self) -> &Arc<EnvelopePaths> {
        &self.paths
    }

    /// Returns true if [`Self::complete`] has to be called before the first record is read.
    pub(super) const fn is_open(&self) -> bool {
        self.is_open
    }

    /// Completes the mapping from the first record, if there is one.
    ///
    /// If the record has a name with dots in it, the mapping may name it without quotes. If the
    /// record is CloudEvents JSON, the fields that the mapping leaves out are those of CloudEvents,
    /// unless the mapping names an id, a source and a type.
    pub(super) fn complete(&mut self, first: Option<Json<'_>>) {
        self.is_open = false;
        let Some(first) = first else { return };
        let paths = Arc::make_mut(&mut self.paths);
        for path in paths.iter_mut().flatten().filter(|path| path.len() > 1) {
            let name = path.join(".");
            if first.get(&path[0]).is_none() && first.get(&name).is_some() {
                *path = [name].into();
            }
        }
        let needed = [EnvelopeRole::Id, EnvelopeRole::Source, EnvelopeRole::Type];
        let is_complete = needed.iter().all(|role| paths[*role as usize].is_some());
        if !is_complete && first.get("specversion").is_some() {
            for (path, name) in paths.iter_mut().zip(CLOUD_EVENT_FIELDS) {
                path.get_or_insert_with(|| [name.to_string()].into());
            }
        }
    }

    /// Ignores the times of records from now on. Their path stays, since it may be all that shows
    /// which list holds the events.
    pub(super) const fn forget_time(&mut self) {
        self.ignores_times = true;
    }

    /// Checks a record and reads its envelope. `input` is the name of the input, and `number` the
    /// record's number in it.
    pub(super) fn read<'a>(
        &mut self,
        text: &'a str,
        input: &'a str,
        number: u64,
    ) -> Result<ParsedRecord<'a>, RefuseReason> {
        let (raw, found) = self.find(text)?;
        for (role, value) in found.iter().enumerate() {
            self.found |= u8::from(value.is_some()) << role;
        }
        if self.example.is_none() {
            self.example = Some(raw.into());
        }
        self.record(raw, &found, input, number)
    }

    /// Returns the notice for the last record, if one of its fields was empty.
    pub(super) fn empty_field_notice(&self) -> Option<NoticeKind> {
        let role = self.empty_role?;
        Some(NoticeKind::EmptyField { field: self.field(role), role: role.name() })
    }

    /// Returns the field that the mapping names for the stream, if some record had it and it is not
    /// `subject`.
    pub(super) fn chosen_subject(&self) -> Option<String> {
        let path = self.paths[EnvelopeRole::Subject as usize].as_ref()?;
        let is_found = self.found & 1 << EnvelopeRole::Subject as usize != 0;
        (is_found && *path != ["subject"]).then(|| self.field(EnvelopeRole::Subject))
    }

    /// Returns the fields that no record had, each with the name of its role and a field with a
    /// similar name. The optional attributes of CloudEvents are left out.
    pub(super) fn never_found(&self) -> Vec<(String, &'static str, Option<String>)> {
        let Some(example) = &self.example else { return Vec::new() };
        let is_standard = self.is_cloud_events();
        let roles = [
            EnvelopeRole::Id,
            EnvelopeRole::Source,
            EnvelopeRole::Type,
            EnvelopeRole::Subject,
            EnvelopeRole::Time,
            EnvelopeRole::Sequence,
            EnvelopeRole::Data,
        ];
        let missing = roles.into_iter().zip(CLOUD_EVENT_FIELDS).filter_map(|(role, name)| {
            let path = self.paths[role as usize].as_ref()?;
            let is_optional = is_standard && *path == [name];
            let is_found = self.found & 1 << role as usize != 0;
            (!is_found && !is_optional).then_some((role, path))
        });
        missing
            .map(|(role, path)| {
                let closest = closest_field(Json::from_checked(example), path);
                (self.field(role), role.name(), closest)
            })
            .collect()
    }

    /// Returns the range of a string in a record through which a path of the mapping leads. The
    /// string may hold JSON with the field.
    pub(super) fn string_on_path(&self, record: &str) -> Option<Range<usize>> {
        self.paths.iter().flatten().find_map(|path| {
            let (_, way) = path.split_last()?;
            let mut json = Json::from_checked(record);
            way.iter().find_map(|name| {
                json = json.get(name).unwrap_or(Json::NULL);
                json.text().starts_with('"').then(|| range(record, json.text()))
            })
        })
    }

    #[inline(never)]
    fn record<'a>(
        &mut self,
        raw: &'a str,
        found: &[Option<ScannedValue<'a>>; 7],
        input: &'a str,
        number: u64,
    ) -> Result<ParsedRecord<'a>, RefuseReason> {
        let field = |role: EnvelopeRole| found[role as usize];
        let text_of = |role: EnvelopeRole| self.text(role, field(role));
        let mut empty_role = None;
        let mut required = |role: EnvelopeRole| match text_of(role)? {
            None if self.may_be_empty(role, field(role)) => {
                empty_role = Some(role);
                Ok(None)
            }
            None if self.paths[role as usize].is_some() => Err(self.missing(role)),
            text => Ok(text),
        };
        let source = required(EnvelopeRole::Source)?.unwrap_or(Cow::Borrowed(input));
        let id = required(EnvelopeRole::Id)?.unwrap_or_else(|| self.default_id(number).into());
        let event_type = required(EnvelopeRole::Type)?.unwrap_or(Cow::Borrowed(DEFAULT_TYPE));
        let subject = text_of(EnvelopeRole::Subject)?.unwrap_or_else(|| source.clone());
        let time = field(EnvelopeRole::Time)
            .filter(|value| !self.ignores_times && !times::is_none(value.json));
        let read = |value: ScannedValue<'_>| {
            self.times.read(value.json, || self.field(EnvelopeRole::Time))
        };
        let time = time.map(read).transpose()?;
        let sequence = text_of(EnvelopeRole::Sequence)?.and_then(|text| text.parse().ok());
        let data = match (&self.paths[EnvelopeRole::Data as usize], field(EnvelopeRole::Data)) {
            (None, _) => 0..raw.len(),
            (Some(_), None) => 0..0,
            (Some(_), Some(data)) => range(raw, data.json.text()),
        };
        self.empty_role = empty_role;
        Ok(ParsedRecord { id, source, event_type, subject, time, sequence, raw, data })
    }

    /// Returns true if a role whose field is null or absent gets its default. A field that no record
    /// had is a mistake in the mapping, and a line without a type field is no event.
    const fn may_be_empty(&self, role: EnvelopeRole, value: Option<ScannedValue<'_>>) -> bool {
        self.allows_empty
            && self.found & 1 << role as usize != 0
            && (value.is_some() || !matches!(role, EnvelopeRole::Type))
    }

    /// Returns the id of a record without one. A `~` keeps it apart from the ids that other records have.
    fn default_id(&self, number: u64) -> String {
        let prefix = if self.paths[EnvelopeRole::Id as usize].is_some() { "~" } else { "" };
        format!("{prefix}{number}")
    }

    /// Returns the record without the space around it and the value of each role, and checks the
    /// whole record on the way.
    fn find<'a>(
        &mut self,
        text: &'a str,
    ) -> Result<(&'a str, [Option<ScannedValue<'a>>; 7]), RefuseReason> {
        let raw = text.trim_ascii();
        let Some(mut scanner) = JsonScanner::inside(raw, b'{') else {
            Json::parse(raw)?;
            return Err(RefuseReason::NoObject { found: kind(raw) });
        };
        let mut found = [None; 7];
        let mut index = 0;
        while let Some(mut roles) = self.next_member(&mut scanner, index)? {
            let value = scanner.spanned_value()?;
            index += 1;
            while roles != 0 {
                let role = roles.trailing_zeros() as usize;
                roles &= roles - 1;
                if role == SPEC_VERSION {
                    check_version(value.json)?;
                } else if let Some([_, rest @ ..]) = self.paths[role].as_deref() {
                    found[role] = match rest {
                        [] => Some(value),
                        rest => value.json.at(rest).map(ScannedValue::from),
                    };
                }
            }
        }
        scanner.end()?;
        Ok((raw, found))
    }

    /// Steps to field number `index` of a record. Returns the roles whose path begins with this
    /// field, one bit each, or none at the end of the record.
    fn next_member(
        &mut self,
        scanner: &mut JsonScanner<'_>,
        index: usize,
    ) -> Result<Option<u8>, JsonError> {
        if let Some((known, roles)) = self.shape.get(index)
            && scanner.take_member(known)
        {
            return Ok(Some(*roles));
        }
        let Some(name) = scanner.member_name()? else { return Ok(None) };
        let field = Json::from_checked(name).as_str().unwrap_or_default();
        let begins =
            |path: &Option<Vec<String>>| path.as_ref().is_some_and(|path| path[0] == field);
        let bit = |(role, path)| if begins(path) { 1_u8 << role } else { 0 };
        let mut roles = self.paths.iter().enumerate().map(bit).sum();
        if field == "specversion" && self.is_cloud_events() {
            roles |= 1 << SPEC_VERSION;
        }
        self.shape.truncate(index);
        // Records with very many fields rarely repeat their shape.
        if index < 64 {
            let comma = if index == 0 { "" } else { "," };
            self.shape.push((format!("{comma}{name}:"), roles));
        }
        Ok(Some(roles))
    }

    pub(super) fn is_cloud_events(&self) -> bool {
        matches!(&self.paths[EnvelopeRole::Data as usize], Some(path) if *path == ["data"])
    }

    /// Returns true if a time is mapped, other than the optional one of CloudEvents.
    pub(super) fn expects_times(&self) -> bool {
        let time = self.paths[EnvelopeRole::Time as usize].as_ref();
        time.is_some_and(|path| *path != ["time"] || !self.is_cloud_events())
    }

    /// Returns a field as text: a string, or a number or boolean as it is written.
    fn text<'a>(
        &self,
        role: EnvelopeRole,
        value: Option<ScannedValue<'a>>,
    ) -> Result<Option<Cow<'a, str>>, RefuseReason> {
        let Some(value) = value else { return Ok(None) };
        if let Some(text) = value.as_str() {
            return Ok(Some(text));
        }
        let value = value.json;
        if value.is_null() {
            return Ok(None);
        }
        if is_scalar(value) {
            return Ok(Some(Cow::Borrowed(value.text())));
        }
        let found = kind(value.text()).to_string();
        Err(RefuseReason::Field { field: self.field(role), expected: "a text or a number", found })
    }

    fn field(&self, role: EnvelopeRole) -> String {
        self.paths[role as usize].as_ref().map_or_default(|path| path.join("."))
    }

    fn missing(&self, role: EnvelopeRole) -> RefuseReason {
        RefuseReason::Missing { field: self.field(role), role: role.name() }
    }
}

/// Returns the field of a record whose path is most similar to one that the record lacks.
fn closest_field(record: Json<'_>, path: &[String]) -> Option<String> {
    let mut json = record;
    for (depth, name) in path.iter().enumerate() {
        if let Some(inner) = json.get(name) {
            json = inner;
            continue;
        }
        let names: Vec<_> = json.members().map(|(name, _)| name).collect();
        let closest = closest(name, names.iter().map(|name| &**name))?;
        let found = path[..depth].iter().map(String::as_str).chain([closest]);
        return Some(found.map(quote_field).collect::<Vec<_>>().join("."));
    }
    None
}

/// The bit after those of the roles. It stands for the version of CloudEvents, which must be 1.0.
const SPEC_VERSION: usize = 7;

fn check_version(value: Json<'_>) -> Result<(), RefuseReason> {
    if value.text() == "\"1.0\"" {
        return Ok(());
    }
    let found = value.text().chars().take(40).collect();
    Err(RefuseReason::Field { field: "specversion".into(), expected: "\"1.0\"", found })
}

/// Returns the range of a part that borrows from `whole`.
fn range(whole: &str, part: &str) -> Range<usize> {
    let start = part.as_ptr().addr() - whole.as_ptr().addr();
    start..start + part.len()
}

fn kind(text: &str) -> &'static str {
    match text.as_bytes().first() {
        Some(b'{') => "an object",
        Some(b'[') => "an array",
        Some(b'"') => "a string",
        Some(b'n') => "null",
        Some(b't' | b'f') => "a boolean",
        _ => "a number",
    }
}
