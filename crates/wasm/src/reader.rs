//! Inputs that arrive in chunks.

use everview_core as core;
use everview_sync::javascript::{InputForm, ReadOptions};
use tsify::Ts;
use wasm_bindgen::JsValue;
use wasm_bindgen::prelude::wasm_bindgen;

use crate::argument;
use crate::error::{Code, with_code};

#[wasm_bindgen(typescript_custom_section)]
const TYPES: &str = r#"
export interface ReadOptions {
    /**
     * The format of times that can be read in several ways: `day-first`, `month-first`,
     * `year-first`, `seconds`, `milliseconds`, `microseconds`, `nanoseconds`, `days` (of a
     * spreadsheet) or `digits` (`20260102151731`), or a pattern such as `dd/MM/yyyy`. By default,
     * the first times decide.
     */
    timeFormat?: string;
}
"#;

/// Reads an input that arrives in chunks. Pass each chunk to `Engine.readChunk` with this reader,
/// and at the end the reader to `Engine.finish`.
#[wasm_bindgen]
#[derive(Debug)]
pub struct Reader {
    options: ReadOptions,
    form: InputForm,
    /// The core's reader, once the first bytes have decided the format.
    begun: Option<core::Reader>,
}

#[wasm_bindgen]
impl Reader {
    /// Creates a reader for an input.
    #[wasm_bindgen(constructor)]
    pub fn new(options: Option<Ts<ReadOptions>>) -> Result<Reader, JsValue> {
        let both = |json: &str| Ok((ReadOptions::from_json(json)?, InputForm::from_json(json)?));
        let (options, form) = match options {
            Some(options) => argument::read(&options.js_value(), both)?,
            None => <(ReadOptions, InputForm)>::default(),
        };
        Ok(Self { options, form, begun: None })
    }
}

impl Reader {
    /// Returns the core's reader for the next chunk, or none if no byte has arrived yet.
    pub(crate) fn begin(&mut self, chunk: &[u8]) -> Result<Option<&mut core::Reader>, JsValue> {
        if self.begun.is_none() && !chunk.is_empty() {
            let format =
                self.options.format.map_or_else(|| core::Format::detect(chunk), Into::into);
            let mapping = self.options.mapping.clone();
            let mapping = mapping.map_or_else(core::Mapping::cloud_events, Into::into);
            let name = self.options.name.as_deref().unwrap_or("/input");
            let reader = core::Reader::new(format, &mapping, name, core::Limits::default())
                .map_err(with_code(Code::MappingInvalid))?;
            self.begun = Some(match self.form.time_format {
                Some(format) => reader.with_time_format(format),
                None => reader,
            });
        }
        Ok(self.begun.as_mut())
    }
}
