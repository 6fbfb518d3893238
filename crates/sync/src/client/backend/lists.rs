//! The first part of a catch-up: a call of `start` if the log begins anew, and then of all tables side by side.

use alloc::string::String;
use alloc::vec::Vec;

use everview_core::Digest;
use everview_core::json::{Json, JsonProblem};

use super::BackendCall;
use super::catch_up::CatchUp;
use super::page::{PageProblem, cursor_in, excerpt, response_text, unexpected};
use super::row_index::RowPage;
use crate::client::Client;
use crate::client::pending_request::RequestPurpose;
use crate::without_lone_surrogates;

/// The calls that a backend has besides `push` and `listen`.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[doc(hidden)]
pub struct BackendShape {
    /// True if it has no events.
    pub lacks_pull: bool,
    /// True if its events follow a state.
    pub has_start: bool,
    /// The views whose rows it lists.
    pub tables: Vec<String>,
    /// For each view that is a function, a text that changes with its code.
    pub functions: Vec<(String, String)>,
}

impl BackendShape {
    /// Returns a text that is the same for backends that can continue each other's logs. It is empty for one that
    /// only has events, whose log has no start.
    pub(super) fn origin(&self) -> String {
        let calls = [(self.has_start, "start"), (self.lacks_pull, "no pull")];
        let calls = calls.into_iter().filter_map(|(is_true, name)| is_true.then_some(name));
        calls.chain(self.tables.iter().map(String::as_str)).collect::<Vec<_>>().join("\n")
    }
}

/// The responses of one table in a catch-up.
#[derive(Debug)]
pub(super) struct TableList {
    pub(super) view: String,
    /// True if they began without a cursor, and so have all rows.
    pub(super) is_whole: bool,
    pub(super) pages: Vec<String>,
    /// The cursor for its next call.
    pub(super) cursor: Option<String>,
    /// The digest of the rows of its last page.
    last_rows: Option<Digest>,
    request: Option<u64>,
    is_complete: bool,
}

impl TableList {
    fn after(view: &str, cursor: Option<String>) -> Self {
        let is_whole = cursor.is_none();
        Self {
            view: view.into(),
            is_whole,
            pages: Vec::new(),
            cursor,
            last_rows: None,
            request: None,
            is_complete: false,
        }
    }

    /// Takes a response. Only its form is checked here, since its rows need the engine.
    fn take(&mut self, text: String) -> Result<(), PageProblem> {
        let mut cursor = None;
        let mut has_more = false;
        if !text.starts_with('[') {
            let page = parse(&text)?;
            if page.get("expired").and_then(Json::as_bool) == Some(true) && !self.is_whole {
                *self = Self::after(&self.view, None);
                return Ok(());
            }
            let flag = page.get("hasMore").and_then(Json::as_bool);
            let is_list = |it: Json<'_>| it.text().starts_with('[');
            // Any other object may be one page of several, and would delete the rows of the others.
            if !page.get("rows").is_some_and(is_list)
                || flag.is_none() && page.get("cursor").is_none()
            {
                return Err(PageProblem::NoRows { found: excerpt(&text) });
            }
            if let Some(other) = page.get("deleted").filter(|it| !is_list(*it) && !it.is_null()) {
                return Err(unexpected("a list of keys as `deleted`", other));
            }
            cursor = cursor_in(page.get("cursor"))?;
            // Without the flag, only a further call tells whether the cursor turns a page.
            let rows = page.get("rows").filter(|rows| rows.elements().next().is_some());
            let digest = rows.map(|rows| Digest::of(rows.text().as_bytes()));
            let is_new =
                digest.is_some() && core::mem::replace(&mut self.last_rows, digest) != digest;
            has_more = flag.unwrap_or(is_new && cursor.is_some() && cursor != self.cursor);
            if has_more && (cursor.is_none() || cursor == self.cursor) {
                return Err(PageProblem::CutShort);
            }
        }
        self.pages.push(text);
        self.cursor = cursor;
        self.is_complete = !has_more;
        Ok(())
    }

    pub(super) fn row_pages(&self) -> Result<Vec<RowPage<'_>>, PageProblem> {
        let parts = |page| {
            let page = parse(page)?;
            Ok((page.get("rows").unwrap_or(page), page.get("deleted").unwrap_or(Json::NULL)))
        };
        self.pages.iter().map(String::as_str).map(parts).collect()
    }
}

pub(super) fn parse(text: &str) -> Result<Json<'_>, PageProblem> {
    Json::parse(text).map_err(|error| PageProblem::Json { error, found: excerpt(text) })
}

/// Returns a response without what is around its JSON.
fn text_of(bytes: &[u8]) -> Result<String, PageProblem> {
    let text = response_text(bytes)?.trim_ascii();
    // A text that was cut within an emoji would otherwise stop all clients.
    let has_escapes = memchr::memmem::find(bytes, b"\\u").is_some();
    let is_cut =
        has_escapes && Json::parse(text).is_err_and(|it| it.problem == JsonProblem::LoneSurrogate);
    Ok(if is_cut { without_lone_surrogates(text) } else { text.into() })
}

impl Client {
    /// Tells a new client of a backend which calls that has.
    #[doc(hidden)]
    pub fn set_backend_shape(&mut self, shape: BackendShape) {
        self.backend.origin = shape.origin();
        self.backend.shape = shape;
    }

    /// Begins the lists of a catch-up. One that has failed midway goes on, unless it may lack a command's changes.
    pub(super) fn begin_lists(&self, catch_up: &mut CatchUp) {
        let mut earlier = core::mem::take(&mut catch_up.lists);
        earlier.retain(|list| !list.is_complete && !self.queue.awaits_events());
        for view in &self.backend.shape.tables {
            let list = match earlier.iter().position(|list| list.view == *view) {
                Some(at) => TableList { request: None, ..earlier.swap_remove(at) },
                None => TableList::after(view, catch_up.tail.list_cursor(view)),
            };
            catch_up.lists.push(list);
        }
    }

    /// Makes the next calls of a catch-up.
    pub(super) fn call_next(&mut self, mut catch_up: CatchUp) {
        if self.awaits_state(&catch_up) {
            let request = self.begin_read();
            self.backend.calls.push_back(BackendCall::Start { request });
        } else if catch_up.lists.iter().any(|list| !list.is_complete) {
            for list in
                catch_up.lists.iter_mut().filter(|it| !it.is_complete && it.request.is_none())
            {
                let request = *list.request.insert(self.begin_read());
                let table = list.view.clone();
                let after = list.cursor.clone();
                self.backend.calls.push_back(BackendCall::List { request, table, after });
            }
        } else if self.backend.shape.lacks_pull {
            return self.continue_catch_up(catch_up, false);
        } else {
            return self.pull(catch_up);
        }
        self.backend.catch_up = Some(catch_up);
    }

    pub(super) fn begin_read(&mut self) -> u64 {
        let request = self.begin_request(RequestPurpose::Pull, 0);
        self.note_sent(request);
        request
    }

    const fn awaits_state(&self, catch_up: &CatchUp) -> bool {
        catch_up.is_first && self.backend.shape.has_start && catch_up.state.is_none()
    }

    /// Returns true while a new state waits for the queue. A command that was pushed before may be a part of that
    /// state, and would show twice until it is accepted.
    pub(super) fn pushes_before_state(&self) -> bool {
        self.backend.must_begin_anew && self.backend.shape.has_start && self.queue.is_pushing()
    }

    /// Returns true while `start` is under way. Nothing would tell whether its state has a command that is pushed now.
    pub(super) fn is_reading_state(&self) -> bool {
        self.has_request(&super::is_pull)
            && self.backend.catch_up.as_ref().is_some_and(|it| self.awaits_state(it))
    }

    /// Returns the name of the call that the catch-up waits for.
    pub(super) fn awaited_call(&self) -> &'static str {
        match &self.backend.catch_up {
            Some(catch_up) if self.awaits_state(catch_up) => "start",
            Some(catch_up) if catch_up.lists.iter().any(|list| !list.is_complete) => "tables",
            _ => "pull",
        }
    }

    /// Takes the response of `start` or of a table.
    pub(super) fn receive_rows(&mut self, request: u64, bytes: &[u8]) {
        let Some(mut catch_up) = self.backend.catch_up.take() else { return };
        let text = text_of(bytes);
        let list = catch_up.lists.iter_mut().find(|list| list.request == Some(request));
        let taken = if let Some(list) = list {
            list.request = None;
            text.and_then(|text| list.take(text))
                .map_err(|it| (["tables.", &list.view].concat(), it))
        } else {
            text.and_then(|text| self.take_state(text, &mut catch_up))
                .map_err(|it| ("start".into(), it))
        };
        match taken {
            Ok(()) => self.call_next(catch_up),
            Err((call, problem)) => self.refuse(&call, &problem.into()),
        }
    }

    fn take_state(&self, text: String, catch_up: &mut CatchUp) -> Result<(), PageProblem> {
        let state = parse(&text)?;
        let cursor = cursor_in(state.get("cursor"))?;
        // Rows under another name must not be taken for a start from now.
        let has_rows = state.get("rows").is_some_and(|rows| rows.text().starts_with('{'));
        let is_bare = state.members().all(|(name, _)| name == "cursor");
        if !(has_rows || is_bare && cursor.is_some())
            || cursor.is_none() && !self.backend.shape.lacks_pull
        {
            return Err(PageProblem::NoState { found: excerpt(&text) });
        }
        catch_up.tail.start_at(cursor);
        catch_up.state = Some(text);
        Ok(())
    }
}
