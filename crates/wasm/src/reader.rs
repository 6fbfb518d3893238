//! Inputs that arrive in chunks.
//!
//! The module never gives memory back, so a long part of an input is copied into it in slices. `readPart`, `holdPart`,
//! `endInput` and `plainReader` are for `engine/input-reader.ts`, through which an `Everview` reads all inputs.

use everview_core as core;
use everview_sync::javascript::{InputForm, ReadOptions};
use everview_sync::local_log::{Input, InputKind, UNNAMED_INPUT};
use js_sys::Uint8Array;
use serde::Serialize;
use tsify::Ts;
use wasm_bindgen::JsValue;
use wasm_bindgen::prelude::wasm_bindgen;

use crate::argument;
use crate::engine::Engine;
use crate::error::{Code, with_code};
use crate::values::out_untyped;

/// The bytes of an input that are copied at once.
const SLICE_BYTES: u32 = 1 << 18;

/// The length of a start from which on it is judged again only when it has doubled, so that small chunks take linear time.
const SHORT_START_BYTES: usize = 1 << 16;

const CHOOSE_READING: &str = "set `mapping`, `timeFormat` or `decimalMark`";
const CHOOSE_ORDER: &str =
    "set `order` to \"time\" to sort the events, or to \"file\" to keep their order";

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
    /** The decimal mark in CSV, for numbers such as `1.500`. By default, the first numbers decide. */
    decimalMark?: "point" | "comma";
}
"#;

/// Reads an input that arrives in chunks. Pass each chunk to `Engine.readChunk` with this reader,
/// and at the end the reader to `Engine.finish`.
///
/// It infers the formats of times and numbers from the first chunk, whereas `Everview.add` waits for enough of its
/// input, so that the sizes of chunks change nothing.
///
/// It takes only UTF-8.
#[wasm_bindgen]
#[derive(Debug, Default)]
pub struct Reader {
    options: ReadOptions,
    form: InputForm,
    id_prefix: Option<String>,
    order: InputOrder,
    /// The core's reader, once the first bytes have decided the format.
    begun: Option<core::Reader>,
    /// The first bytes, until they have settled how the input is read.
    start: Vec<u8>,
    /// The length of `start` when it was last judged.
    judged_bytes: usize,
    /// What its engine had read before this input.
    before: Option<IntakeMark>,
    /// The input of a local log, which gets it only after its end.
    held: Option<Box<Input>>,
}

/// The order in which the events of an input follow each other.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
enum InputOrder {
    #[default]
    File,
    /// The order of the file, which is in doubt if the times contradict it.
    Checked,
    Time,
}

/// The counts of an engine's intake at some time.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct IntakeMark {
    accepted: u64,
    duplicates: u64,
    refused: u64,
    listed: usize,
}

/// `Added` of `npm/src/messages/news.ts`.
#[derive(Serialize)]
struct Added {
    accepted: u64,
    duplicates: u64,
    refused: u64,
    refusals: Vec<RefusedRecord>,
    #[serde(skip_serializing_if = "Option::is_none")]
    guess: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    disorder: Option<String>,
}

#[derive(Serialize)]
struct RefusedRecord {
    /// The code that a server has for the reason.
    code: &'static str,
    line: u64,
    offset: u64,
    reason: String,
    excerpt: String,
}

impl From<core::Refused> for RefusedRecord {
    fn from(core::Refused { line, offset, reason, excerpt }: core::Refused) -> Self {
        let code = match reason {
            core::RefuseReason::Append(core::AppendError::OtherEvent { .. }) => "id-taken",
            _ => "event-invalid",
        };
        Self { code, line, offset, reason: reason.to_string(), excerpt }
    }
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
        Ok(Self { options, form, ..Self::default() })
    }
}

/// Returns a reader for lines that the package has written itself, in which there is nothing to detect.
///
/// @internal
#[wasm_bindgen(js_name = plainReader)]
pub fn plain_reader() -> Reader {
    thread_local! {
        static PLAIN: Option<core::Reader> =
            Reader::default().core_reader(b"{").ok().map(core::Reader::for_plain_lines);
    }
    Reader { begun: PLAIN.with(Clone::clone), ..Reader::default() }
}

/// Gives a reader that has not begun the text for [`core::Reader::with_id_prefix`].
///
/// @internal
#[wasm_bindgen(js_name = setIdPrefix)]
pub fn set_id_prefix(reader: &mut Reader, prefix: String) {
    reader.id_prefix = Some(prefix);
}

/// Lets a reader sort its input by time, or else report if the times contradict its order.
///
/// @internal
#[wasm_bindgen(js_name = orderInput)]
pub fn order_input(reader: &mut Reader, sorts: bool) {
    reader.order = if sorts { InputOrder::Time } else { InputOrder::Checked };
}

/// Reads a part of an input, of any length. Returns true if no record of the input was refused so far.
///
/// @internal
#[wasm_bindgen(js_name = readPart)]
pub fn read_part(
    engine: &mut Engine,
    reader: &mut Reader,
    bytes: &Uint8Array,
) -> Result<bool, JsValue> {
    let before = *reader.before.get_or_insert_with(|| IntakeMark::of(&engine.inner));
    reader.in_slices(bytes, &mut |reader, slice| engine.read_slice(reader, slice))?;
    Ok(before.refused == engine.inner.intake().refused)
}

/// Holds a part of an input for a local log. If records of a file were refused, returns its result so far.
///
/// @internal
#[wasm_bindgen(js_name = holdPart)]
pub fn hold_part(
    reader: &mut Reader,
    bytes: &Uint8Array,
    is_file: bool,
) -> Result<JsValue, JsValue> {
    let kind = match (is_file, &reader.options.mapping) {
        (false, _) => InputKind::Program,
        (true, Some(_)) => InputKind::Rows,
        (true, None) => InputKind::Events,
    };
    if 0 < bytes.length() {
        let mut held = reader.held.take().unwrap_or_else(|| Input::new(kind).into());
        reader.in_slices(bytes, &mut |reader, slice| {
            held.read(reader, slice);
            Ok(())
        })?;
        reader.held = Some(held);
    }
    match reader.held.as_mut().and_then(|held| held.file_mut()) {
        Some(file) if !file.intake().refusals.is_empty() => {
            IntakeMark::default().added_since(file, None)
        }
        _ => Ok(JsValue::UNDEFINED),
    }
}

/// Ends an input, and returns what it has added.
///
/// @internal
#[wasm_bindgen(js_name = endInput)]
pub fn end_input(engine: &mut Engine, reader: &mut Reader) -> Result<JsValue, JsValue> {
    let before = reader.before.unwrap_or_else(|| IntakeMark::of(&engine.inner));
    engine.finish(reader)?;
    let mut doubt = None;
    if reader.order != InputOrder::File && before.accepted + 1 < engine.inner.intake().accepted {
        let ordered = engine.take(|engine| {
            if reader.order == InputOrder::Time {
                return engine.order_by_time_after(before.start(engine));
            }
            doubt = reader.doubtful_order(engine, before);
            Ok(())
        });
        ordered?.map_err(with_code(Code::StorageFailed))?;
    }
    before.added_since(&mut engine.inner, doubt)
}

/// Takes the next bytes of an input.
pub(crate) type SliceSink<'a> = dyn FnMut(&mut core::Reader, &[u8]) -> Result<(), JsValue> + 'a;

impl Reader {
    /// Returns the core's reader for the next chunk, or none if no byte has arrived yet.
    pub(crate) fn begin(&mut self, chunk: &[u8]) -> Result<Option<&mut core::Reader>, JsValue> {
        if self.begun.is_none() && !chunk.is_empty() {
            self.begun = Some(self.core_reader(chunk)?);
        }
        Ok(self.begun.as_mut())
    }

    /// Ends the input that is held, and returns it unless it is empty.
    pub(crate) fn whole_input(&mut self) -> Result<Option<&Input>, JsValue> {
        let Some(mut held) = self.held.take() else { return Ok(None) };
        self.pass_start(true, &mut |reader, start| {
            held.read(reader, start);
            Ok(())
        })?;
        if let Some(mut reader) = self.begun.take() {
            held.finish(&mut reader);
            if self.order == InputOrder::Time {
                held.sort_by_time();
            }
        }
        Ok(Some(self.held.insert(held)))
    }

    /// Passes the first bytes on if they settle how the input is read, as a whole input does.
    pub(crate) fn pass_start(
        &mut self,
        is_whole: bool,
        take: &mut SliceSink<'_>,
    ) -> Result<(), JsValue> {
        let is_due =
            self.judged_bytes < SHORT_START_BYTES || 2 * self.judged_bytes <= self.start.len();
        if self.start.is_empty() || !(is_whole || is_due) {
            return Ok(());
        }
        self.judged_bytes = self.start.len();
        let mut reader = self.core_reader(&self.start)?;
        if reader.settle(&self.start, is_whole) {
            take(self.begun.insert(reader), &std::mem::take(&mut self.start))?;
        }
        Ok(())
    }

    /// Returns the events that put the order of the input in doubt. Its events are the last of the log.
    pub(crate) fn doubtful_order(
        &self,
        engine: &core::Engine,
        before: IntakeMark,
    ) -> Option<core::OutOfOrder> {
        if self.order != InputOrder::Checked {
            return None;
        }
        engine.log().doubtful_order(before.start(engine), self.options.mapping.is_some())
    }

    /// Passes bytes on in slices. The first ones wait for [`Reader::pass_start`].
    pub(crate) fn in_slices(
        &mut self,
        bytes: &Uint8Array,
        take: &mut SliceSink<'_>,
    ) -> Result<(), JsValue> {
        let length = bytes.length();
        let mut slice = Vec::new();
        for start in (0..length).step_by(SLICE_BYTES as usize) {
            if bytes.length() < length {
                // A handler can do that.
                return Err(
                    Code::ArgumentInvalid.error("the bytes went elsewhere while they were read")
                );
            }
            let end = length.min(start.saturating_add(SLICE_BYTES));
            slice.resize((end - start) as usize, 0);
            bytes.subarray(start, end).copy_to(&mut slice);
            if let Some(reader) = &mut self.begun {
                take(reader, &slice)?;
            } else {
                self.start.extend_from_slice(&slice);
                self.pass_start(false, take)?;
            }
        }
        Ok(())
    }

    fn core_reader(&self, start: &[u8]) -> Result<core::Reader, JsValue> {
        let format = self.options.format.map_or_else(|| core::Format::detect(start), Into::into);
        let mapping = self.options.mapping.clone();
        let mapping = mapping.map(|it| core::Mapping::from(it).or_of_access_log(start));
        let mapping = mapping.unwrap_or_else(core::Mapping::cloud_events);
        let name = self.options.name.as_deref().unwrap_or(UNNAMED_INPUT);
        let reader = core::Reader::new(format, &mapping, name, core::Limits::default())
            .map_err(with_code(Code::MappingInvalid))?;
        let reader =
            self.id_prefix.as_deref().into_iter().fold(reader, core::Reader::with_id_prefix);
        let reader = self.form.time_format.into_iter().fold(reader, core::Reader::with_time_format);
        Ok(self.form.decimal_mark.into_iter().fold(reader, core::Reader::with_decimal_mark))
    }
}

impl IntakeMark {
    pub(crate) fn of(engine: &core::Engine) -> Self {
        let &core::Intake { accepted, duplicates, refused, ref refusals, .. } = engine.intake();
        Self { accepted, duplicates, refused, listed: refusals.len() }
    }

    /// Returns the position before the events that an engine has accepted since.
    fn start(self, engine: &core::Engine) -> core::Position {
        let accepted = engine.intake().accepted.saturating_sub(self.accepted);
        core::Position::new(engine.head().get().saturating_sub(accepted))
    }

    /// Returns the result of an input. Its refusals leave the engine, whose list has room only for the first ones.
    pub(crate) fn added_since(
        self,
        engine: &mut core::Engine,
        doubt: Option<core::OutOfOrder>,
    ) -> Result<JsValue, JsValue> {
        let refusals = engine.take_refusals(self.listed);
        let guess = engine.take_guess().map(|notice| format!("{notice}: {CHOOSE_READING}"));
        let now = engine.intake();
        let added = Added {
            accepted: now.accepted.saturating_sub(self.accepted),
            duplicates: now.duplicates.saturating_sub(self.duplicates),
            refused: now.refused.saturating_sub(self.refused),
            refusals: refusals.into_iter().map(RefusedRecord::from).collect(),
            guess,
            disorder: doubt.map(|found| format!("{found}: {CHOOSE_ORDER}")),
        };
        out_untyped(&added, Vec::new())
    }
}
