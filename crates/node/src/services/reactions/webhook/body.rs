//! The body of a request. Its content type chooses the encoding that keeps values from being syntax.

use everview_core::json::Json;
use url::form_urlencoded::Serializer;

use super::template::{self, RowError, Template, TemplateInputs, text_of};
use crate::platform::quoting::quoted;
use crate::services::reactions::settings::InvalidReaction;

#[derive(Debug)]
pub(super) enum WebhookBody {
    Json(JsonTemplate),
    Form(JsonTemplate),
    Text(Template),
}

#[derive(Debug)]
pub(super) enum JsonTemplate {
    /// A value without placeholders, as JSON.
    Fixed(String),
    Text(Template),
    List(Vec<Self>),
    Object(Vec<(String, Self)>),
}

impl WebhookBody {
    pub(super) fn parse(json: &str, content_type: &str) -> Result<Self, InvalidReaction> {
        let json = Json::parse(json).map_err(|error| {
            InvalidReaction::new("body", format!("expected only values of JSON: {error}"))
        })?;
        let body = Self::encoded(JsonTemplate::parse(json)?, content_type)?;
        if let Some(name) = body.templates().into_iter().flat_map(Template::secrets).next() {
            let problem = format!("only the URL and headers may have a secret, found `{name}`");
            return Err(InvalidReaction::new("body", problem));
        }
        Ok(body)
    }

    /// Returns the body of Standard Webhooks.
    pub(super) fn standard(reaction: &str, content_type: &str) -> Result<Self, InvalidReaction> {
        let members = vec![
            ("type".into(), JsonTemplate::Fixed(quoted(reaction))),
            ("timestamp".into(), JsonTemplate::Text(Template::parse("body", "{{timestamp}}")?)),
            ("data".into(), JsonTemplate::Text(Template::parse("body", "{{row}}")?)),
        ];
        Self::encoded(JsonTemplate::Object(members), content_type)
    }

    fn encoded(value: JsonTemplate, content_type: &str) -> Result<Self, InvalidReaction> {
        let kind = content_type.split(';').next().unwrap_or_default().trim().to_ascii_lowercase();
        let is_markup = kind.ends_with("xml") || kind == "text/html";
        let is_form = kind == "application/x-www-form-urlencoded";
        let is_value = !matches!(&value, JsonTemplate::Text(text) if !text.is_placeholder());
        match value {
            JsonTemplate::Text(text) if is_markup => Ok(Self::Text(text.into_markup())),
            JsonTemplate::Text(text) if kind == "text/plain" => Ok(Self::Text(text)),
            JsonTemplate::Object(_) if is_form => Ok(Self::Form(value)),
            _ if is_value && kind.contains("json") => Ok(Self::Json(value)),
            _ => Err(InvalidReaction::new(
                "body",
                format!(
                    "it does not fit the content-type `{kind}`: expected an object for JSON or a \
                     form, or a text for text/plain, HTML or XML"
                ),
            )),
        }
    }

    pub(super) fn templates(&self) -> Vec<&Template> {
        match self {
            Self::Json(value) | Self::Form(value) => value.templates(),
            Self::Text(text) => vec![text],
        }
    }

    pub(super) fn render(&self, inputs: &TemplateInputs<'_>) -> Result<String, RowError> {
        match self {
            Self::Json(value) => value.render(inputs),

            Self::Text(text) => text.render(inputs, str::to_owned),
            Self::Form(value) => {
                let mut form = Serializer::new(String::new());
                for (name, value) in template::parse(&value.render(inputs)?)?.members() {
                    add_field(&mut form, &name, value);
                }
                Ok(form.finish())
            }
        }
    }
}

/// Adds a value to a form, a nested one as `lines[0][sku]`. Null is left out.
fn add_field(form: &mut Serializer<'_, String>, name: &str, value: Json<'_>) {
    if value.text().starts_with('{') {
        for (inner, value) in value.members() {
            add_field(form, &format!("{name}[{inner}]"), value);
        }
    } else if value.text().starts_with('[') {
        for (index, value) in value.elements().enumerate() {
            add_field(form, &format!("{name}[{index}]"), value);
        }
    } else if !value.is_null() {
        form.append_pair(name, &text_of(value));
    }
}

impl JsonTemplate {
    fn parse(json: Json<'_>) -> Result<Self, InvalidReaction> {
        if let Some(text) = json.as_str() {
            Template::parse("body", &text).map(Self::Text)
        } else if json.text().starts_with('[') {
            json.elements().map(Self::parse).collect::<Result<_, _>>().map(Self::List)
        } else if json.text().starts_with('{') {
            let members = json.members().map(|(name, value)| {
                if name.contains("{{") {
                    return Err(InvalidReaction::new(
                        "body",
                        format!("the name `{name}` has a placeholder"),
                    ));
                }
                Ok((name.into_owned(), Self::parse(value)?))
            });
            members.collect::<Result<_, _>>().map(Self::Object)
        } else {
            Ok(Self::Fixed(json.text().into()))
        }
    }

    fn templates(&self) -> Vec<&Template> {
        match self {
            Self::Fixed(_) => Vec::new(),
            Self::Text(text) => vec![text],
            Self::List(values) => values.iter().flat_map(Self::templates).collect(),
            Self::Object(members) => members.iter().flat_map(|(_, it)| it.templates()).collect(),
        }
    }

    fn render(&self, inputs: &TemplateInputs<'_>) -> Result<String, RowError> {
        match self {
            Self::Fixed(json) => Ok(json.clone()),
            Self::Text(text) => text.render_json(inputs),
            Self::List(values) => {
                let values: Result<Vec<_>, _> = values.iter().map(|it| it.render(inputs)).collect();
                Ok(format!("[{}]", values?.join(",")))
            }
            Self::Object(members) => {
                let mut written = Vec::new();
                for (name, value) in members {
                    written.push(format!("{}:{}", quoted(name), value.render(inputs)?));
                }
                Ok(format!("{{{}}}", written.join(",")))
            }
        }
    }
}
