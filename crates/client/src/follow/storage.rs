//! A persistent key-value store: in `localStorage`, or in a folder.
//!
//! Both are synchronous, so a command is stored before `dispatch` returns, and no reload comes between.

pub(super) use platform::RecordStorage;

#[cfg(target_family = "wasm")]
mod platform {
    use std::io;

    use js_sys::Object;
    use wasm_bindgen::{JsCast as _, JsValue};

    const PREFIX: &str = "everview-commands/";

    pub(crate) struct RecordStorage(web_sys::Storage);

    impl RecordStorage {
        /// Returns `None` in a worker, and if the user has blocked the site's storage.
        pub(crate) fn open() -> Option<Self> {
            web_sys::window()?.local_storage().ok()?.map(Self)
        }

        #[expect(clippy::unnecessary_wraps, reason = "listing a folder can fail")]
        pub(crate) fn names(&self) -> io::Result<Vec<String>> {
            let own = |key: JsValue| key.as_string()?.strip_prefix(PREFIX).map(Into::into);
            Ok(Object::keys::<JsValue>(&self.0).iter().filter_map(own).collect())
        }

        pub(crate) fn read(&self, name: &str) -> io::Result<Option<String>> {
            self.0.get_item(&[PREFIX, name].concat()).map_err(io_error)
        }

        pub(crate) fn write(&self, name: &str, text: &str) -> io::Result<()> {
            self.0.set_item(&[PREFIX, name].concat(), text).map_err(io_error)
        }

        pub(crate) fn remove(&self, name: &str) -> io::Result<()> {
            self.0.remove_item(&[PREFIX, name].concat()).map_err(io_error)
        }
    }

    fn io_error(exception: JsValue) -> io::Error {
        io::Error::other(String::from(exception.unchecked_into::<Object>().to_string()))
    }
}

#[cfg(not(target_family = "wasm"))]
mod platform {
    use std::fs;
    use std::io::{self, Write as _};
    use std::path::{Path, PathBuf};

    pub(crate) struct RecordStorage(PathBuf);

    impl RecordStorage {
        pub(crate) fn open(folder: &Path) -> io::Result<Self> {
            fs::create_dir_all(folder)?;
            folder.canonicalize().map(Self)
        }

        pub(crate) fn names(&self) -> io::Result<Vec<String>> {
            fs::read_dir(&self.0)?
                .map(|file| Ok(file?.file_name().to_string_lossy().into()))
                .collect()
        }

        pub(crate) fn read(&self, name: &str) -> io::Result<Option<String>> {
            let bytes = if_found(fs::read(self.0.join(name)))?;
            Ok(bytes.map(|bytes| String::from_utf8(bytes).unwrap_or_default()))
        }

        /// Writes a file that only its owner can read, and that no other program sees in part.
        pub(crate) fn write(&self, name: &str, text: &str) -> io::Result<()> {
            let mut file = tempfile::NamedTempFile::new_in(&self.0)?;
            file.write_all(text.as_bytes())?;
            file.as_file().sync_all()?;
            file.persist(self.0.join(name))?;
            // Windows cannot open a folder.
            if cfg!(unix) { fs::File::open(&self.0)?.sync_all() } else { Ok(()) }
        }

        pub(crate) fn remove(&self, name: &str) -> io::Result<()> {
            if_found(fs::remove_file(self.0.join(name))).map(drop)
        }
    }

    fn if_found<T>(result: io::Result<T>) -> io::Result<Option<T>> {
        match result {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            result => result.map(Some),
        }
    }
}
