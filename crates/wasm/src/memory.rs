//! The memory budget of an engine, and the file to which it spills.

use everview_core::{self as core, ColdStorage, Position};
use everview_sync::javascript::Memory;
use js_sys::{Error, Object, Reflect, Uint8Array};
use tsify::Ts;
use wasm_bindgen::prelude::wasm_bindgen;
use wasm_bindgen::{JsCast as _, JsValue};

use crate::argument;
use crate::engine::{Engine, exact};
use crate::error::{Code, message};
use crate::values::out;

/// The bytes that are read between two measurements, because measuring takes time.
const MEASURE_INTERVAL_BYTES: u64 = 1 << 20;

/// The bytes that an event counts towards the next measurement when views move past it.
const EVENT_BYTES: u64 = 1 << 8;

#[wasm_bindgen(typescript_custom_section)]
const TYPES: &str = r#"
/**
 * A file, or any other store of bytes, for what an engine does not keep in memory. In a worker, a
 * `FileSystemSyncAccessHandle` is one. Both functions are synchronous, and cannot use the engine.
 */
export interface ColdFile {
    /** Fills the buffer with the bytes from `at` on, and returns their number. */
    read(buffer: Uint8Array, options: { at: number }): number;
    /** Writes the bytes of the buffer at a place, and returns their number. */
    write(buffer: Uint8Array, options: { at: number }): number;
}
"#;

#[wasm_bindgen]
extern "C" {
    /// The file of a program.
    #[wasm_bindgen(typescript_type = "ColdFile")]
    #[derive(Debug)]
    pub type FileDefinition;

    #[wasm_bindgen(method, catch)]
    fn read(this: &FileDefinition, buffer: &Uint8Array, place: &Object)
    -> Result<JsValue, JsValue>;

    #[wasm_bindgen(method, catch)]
    fn write(
        this: &FileDefinition,
        buffer: &Uint8Array,
        place: &Object,
    ) -> Result<JsValue, JsValue>;

    /// Returns a value as text.
    #[wasm_bindgen(js_name = String, catch)]
    fn text(value: &JsValue) -> Result<String, JsValue>;
}

/// The memory budget of an engine.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct MemoryBudget {
    bytes: Option<usize>,
    /// The bytes that count towards the next measurement.
    unmeasured: u64,
}

impl MemoryBudget {
    pub(crate) const fn is_set(self) -> bool {
        self.bytes.is_some()
    }
}

#[wasm_bindgen]
impl Engine {
    /// Returns the bytes of memory that the engine takes, by purpose.
    pub fn memory(&mut self) -> Result<Ts<Memory>, JsValue> {
        let budget = self.budget.bytes.map(|bytes| bytes as u64);
        let taken = everview_heap::taken().unwrap_or_default();
        out(&Memory { budget, taken, ..(&*self.engine()).into() })
    }

    /// Keeps the engine within a budget of memory (`memory().total`) from now on, as far as it can.
    /// `Infinity` is no limit. The engine first drops the views that `undoDefine` would restore. It
    /// then spills the oldest events, and what is needed to undo them, to the file, if there is
    /// one. At last it drops checkpoints, so that going far back takes longer. Rows stay in memory.
    /// Each fork has the same budget for itself, and the same file.
    ///
    /// The file is overwritten, and its content is of no use to anyone else. What it refuses stays
    /// in memory (`memory().full`). If it does not return what was written, the call that needs it
    /// throws `storage-failed`, and so does every later call that moves the views.
    ///
    /// Throws `argument-invalid`, also if the engine has a file already.
    ///
    /// Rows and the index of duplicates always stay in memory, so a budget below their size only costs time.
    ///
    /// If spilling fails, the data stays in memory and `engine.memory().full` gives the reason. Reading corrupted data
    /// back throws `storage-failed`, and sets `engine.failure`. You can still read the rows at `engine.position`, or
    /// call `engine.clear()` to start again without the file.
    ///
    /// Set the budget before you read events, because WebAssembly never returns memory to the host.
    /// `engine.memory().taken` has the bytes claimed so far.
    ///
    /// In a browser worker, pass `await file.createSyncAccessHandle()` with a `file` from
    /// `navigator.storage.getDirectory()`. Each engine needs a file of its own. In Node.js:
    ///
    /// ```js
    /// const disk = openSync("spilled", "w+");
    /// engine.limitMemory(3_000_000, {
    ///   read: (buffer, { at }) => readSync(disk, buffer, 0, buffer.length, at),
    ///   write: (buffer, { at }) => writeSync(disk, buffer, 0, buffer.length, at),
    /// });
    /// ```
    #[wasm_bindgen(js_name = limitMemory)]
    pub fn limit_memory(
        &mut self,
        bytes: f64,
        file: Option<FileDefinition>,
    ) -> Result<(), JsValue> {
        let invalid = |problem: &str| Code::ArgumentInvalid.error(problem);
        if bytes.is_nan() || bytes < 0.0 {
            return Err(invalid("expected a number of bytes"));
        }
        if let Some(file) = file {
            let has = |name: &str| {
                Reflect::get(&file, &name.into()).is_ok_and(|function| function.is_function())
            };
            if !has("read") || !has("write") {
                return Err(invalid(
                    "expected a file: an object with functions `read` and `write`",
                ));
            }
            if self.engine().storage().is_some() {
                return Err(invalid("the engine has a file, and what is there is needed still"));
            }
            self.engine().spill_to(&ColdStorage::new(File(file)));
        }
        self.budget.bytes = bytes.is_finite().then(|| argument::count(bytes));
        if bytes.is_finite() {
            everview_heap::grow_slowly();
        }
        self.fit_budget();
        Ok(())
    }

    /// The error, with the code `storage-failed`, if spilled data cannot be read back. The engine
    /// is then frozen: it still shows the rows at `position`, but calls that need anything else
    /// throw this error. `clear` and `resume` start anew, without the file.
    #[wasm_bindgen(getter, unchecked_return_type = "(Error & { code: string }) | undefined")]
    pub fn failure(&self) -> Option<Error> {
        self.check().err().map(JsValue::unchecked_into)
    }
}

impl Engine {
    /// Throws if spilled data cannot be read back. The last call was not carried out then.
    #[inline]
    pub(crate) fn check(&self) -> Result<(), JsValue> {
        let failure = self.inner.failure();
        failure.map_or(Ok(()), |error| Err(Code::StorageFailed.error(error)))
    }

    /// Brings the engine back within its budget.
    pub(crate) fn fit_budget(&mut self) {
        self.budget.unmeasured = 0;
        if let Some(bytes) = self.budget.bytes {
            self.inner.thin_to(bytes);
        }
    }

    /// Calls `fit_budget` if enough was read, or the views moved far enough, since the last measurement.
    pub(crate) fn came(&mut self, from: Position, read: usize) {
        let events = self.inner.position().get().abs_diff(from.get());
        self.budget.unmeasured += read as u64 + events * EVENT_BYTES;
        if self.budget.unmeasured >= MEASURE_INTERVAL_BYTES {
            self.fit_budget();
        }
    }
}

/// The file of a program. Its functions get copies of the bytes, since the engine's own move when
/// its memory grows.
struct File(FileDefinition);

impl core::ColdFile for File {
    fn write(&mut self, at: u64, bytes: &[u8]) -> Result<(), String> {
        let count = self.0.write(&Uint8Array::from(bytes), &place(at));
        check(count, bytes.len())
    }

    fn read(&mut self, at: u64, into: &mut [u8]) -> Result<(), String> {
        let length = u32::try_from(into.len()).map_err(|error| error.to_string())?;
        let buffer = Uint8Array::new_with_length(length);
        check(self.0.read(&buffer, &place(at)), into.len())?;
        if buffer.length() != length {
            return Err("the buffer is not there any more".to_owned());
        }
        buffer.copy_to(into);
        Ok(())
    }
}

/// Returns the options with which a file's functions are called.
fn place(at: u64) -> Object {
    let options = Object::new();
    // Setting a property of a fresh object cannot fail.
    let _ = Reflect::set(&options, &"at".into(), &exact(at).into());
    options
}

/// Checks what a function of a file returned.
fn check(count: Result<JsValue, JsValue>, expected: usize) -> Result<(), String> {
    let count = count.map_err(|error| message(&error))?;
    if count.as_f64() == Some(exact(expected as u64)) {
        return Ok(());
    }
    let found = text(&count).unwrap_or_else(|error| message(&error));
    Err(format!("expected the number of bytes, {expected}, found {found}"))
}
