//! Texts with placeholders, such as `Order {{row.subject}}`. A value is never read as a template.

use everview_core::Timestamp;
use everview_core::json::Json;
use reqwest::header::HeaderName;

use super::NamedSecrets;
use crate::platform::quoting::quoted;
use crate::services::reactions::id::HashedId;
use crate::services::reactions::settings::InvalidReaction;

/// The values of the placeholders for one job.
pub(in crate::services::reactions) struct TemplateInputs<'a> {
    pub(in crate::services::reactions) id: HashedId,
    pub(in crate::services::reactions) timestamp: Timestamp,
    pub(in crate::services::reactions) row: Json<'a>,
    pub(in crate::services::reactions) secrets: &'a NamedSecrets,
}

/// Why no request can be made of a row. The journal keeps it, so it has no values.
#[derive(Debug, thiserror::Error)]
pub(in crate::services::reactions) enum RowError {
    #[error("a value for the header `{0}` has a line break or another control character")]
    Header(HeaderName),
    #[error("a value for the path of the URL is NULL, empty, `.` or `..`")]
    Segment,
    #[error("the URL is invalid: {0}")]
    Url(#[from] url::ParseError),
    #[error("the row is nested too deeply")]
    Depth,
    #[error(transparent)]
    Invalid(#[from] InvalidReaction),
}

#[derive(Debug)]
pub(super) struct Template {
    /// The field of the reaction that has it.
    pub(super) field: &'static str,
    pub(super) parts: Vec<TemplatePart>,
}

#[derive(Debug)]
pub(super) enum TemplatePart {
    Text(String),
    Secret(String),
    Data { source: DataSource, is_html: bool },
}

#[derive(Debug)]
pub(super) enum DataSource {
    Id,
    Timestamp,
    Row,
    Column(String),
}

impl TemplatePart {
    fn parse(placeholder: &str) -> Option<Self> {
        let (name, is_html) = match placeholder.rsplit_once('|') {
            Some((name, filter)) if filter.trim() == "html" => (name.trim(), true),
            Some(_) => return None,
            None => (placeholder.trim(), false),
        };
        let source = match name.split_once('.') {
            Some(("secrets", name)) if !is_html => return Some(Self::Secret(name.into())),
            Some(("row", column)) => DataSource::Column(column.into()),
            None if name == "row" => DataSource::Row,
            None if name == "id" => DataSource::Id,
            None if name == "timestamp" => DataSource::Timestamp,
            _ => return None,
        };
        Some(Self::Data { source, is_html })
    }

    pub(super) const fn is_data(&self) -> bool {
        matches!(self, Self::Data { .. })
    }
}

impl DataSource {
    fn json(&self, inputs: &TemplateInputs<'_>) -> String {
        match self {
            Self::Id => format!("\"{}\"", inputs.id),
            Self::Timestamp => format!("\"{}\"", inputs.timestamp),
            Self::Row => inputs.row.text().into(),
            Self::Column(name) => inputs.row.get(name).map_or("null", Json::text).into(),
        }
    }
}

impl Template {
    pub(super) fn parse(field: &'static str, mut text: &str) -> Result<Self, InvalidReaction> {
        let mut parts = Vec::new();
        while let Some((before, rest)) = text.split_once("{{") {
            let closed = rest.split_once("}}");
            let Some((part, after)) =
                closed.and_then(|(it, after)| Some((TemplatePart::parse(it)?, after)))
            else {
                let expected = "{{row.COLUMN}}, {{row.COLUMN | html}}, {{row}}, {{id}}, {{timestamp}} \
                                or {{secrets.NAME}}";
                let end = text.len() - closed.map_or(0, |(_, after)| after.len());
                let found = &text[before.len()..end];
                return Err(InvalidReaction::new(
                    field,
                    format!("expected {expected}, found `{found:.60}`"),
                ));
            };
            parts.extend((!before.is_empty()).then(|| TemplatePart::Text(before.into())));
            parts.push(part);
            text = after;
        }
        parts.extend((!text.is_empty()).then(|| TemplatePart::Text(text.into())));
        Ok(Self { field, parts })
    }

    /// Returns it with all values escaped, as by `| html`.
    pub(super) fn into_markup(mut self) -> Self {
        for part in &mut self.parts {
            if let TemplatePart::Data { is_html, .. } = part {
                *is_html = true;
            }
        }
        self
    }

    /// Returns true if it is one value, without any text.
    pub(super) fn is_placeholder(&self) -> bool {
        matches!(self.parts[..], [TemplatePart::Data { .. }])
    }

    pub(super) fn columns(&self) -> impl Iterator<Item = &str> {
        self.parts.iter().filter_map(|part| match part {
            TemplatePart::Data { source: DataSource::Column(name), .. } => Some(&**name),
            _ => None,
        })
    }

    pub(super) fn secrets(&self) -> impl Iterator<Item = &str> {
        self.parts.iter().filter_map(|part| match part {
            TemplatePart::Secret(name) => Some(&**name),
            _ => None,
        })
    }

    /// Returns the text. `escape` gets each value of the row.
    pub(super) fn render(
        &self,
        inputs: &TemplateInputs<'_>,
        escape: fn(&str) -> String,
    ) -> Result<String, RowError> {
        let mut out = String::new();
        for part in &self.parts {
            match part {
                TemplatePart::Text(text) => out += text,
                TemplatePart::Secret(name) => out += inputs.secrets.get(self.field, name)?.value(),
                TemplatePart::Data { source, is_html } => {
                    let text = text_of(parse(&source.json(inputs))?);
                    out += &escape(&if *is_html { escape_markup(&text) } else { text });
                }
            }
        }
        Ok(out)
    }

    /// Returns a JSON text, or the value with its own type if it is only a placeholder.
    pub(super) fn render_json(&self, inputs: &TemplateInputs<'_>) -> Result<String, RowError> {
        match &self.parts[..] {
            [TemplatePart::Data { source, is_html: false }] => Ok(source.json(inputs)),
            _ => Ok(quoted(&self.render(inputs, str::to_owned)?)),
        }
    }
}

/// Reads JSON that was written from a row.
pub(super) fn parse(json: &str) -> Result<Json<'_>, RowError> {
    Json::parse(json).map_err(|_| RowError::Depth)
}

/// Returns a text without its quotes, nothing for null, and any other value as JSON.
pub(super) fn text_of(value: Json<'_>) -> String {
    let other = if value.is_null() { "" } else { value.text() };
    value.as_str().as_deref().unwrap_or(other).into()
}

pub(super) fn escape_markup(text: &str) -> String {
    let entities = [('&', "&amp;"), ('<', "&lt;"), ('>', "&gt;"), ('"', "&quot;"), ('\'', "&#39;")];
    entities.into_iter().fold(text.into(), |text, (sign, entity)| text.replace(sign, entity))
}
