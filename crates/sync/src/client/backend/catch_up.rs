//! Collects the pages of a catch-up, and gives them to the engine together.

use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use everview_core::{Engine, Log, NewEvent, Position};

use super::lists::TableList;
use super::page::PageProblem;
use super::row_index::RowIndex;
use super::tail::PageFit;
use super::{BackendCall, EventPage, LogTail, PageError, is_listen, is_pull};
use crate::client::pending_request::RequestFailure;
use crate::client::{Client, ClientError, ClientOutput, Phase, STALE_MS, Signal};
use crate::wire::MirrorError;

/// The maximum backoff after a failed pull, in milliseconds.
const MAX_BACKOFF_MS: i64 = 2_000;

/// The time for which a backend may lack the last event before that counts as lost. A replica may lag.
const MAX_LAG_MS: i64 = 5_000;

/// The time between two parts of an overdue catch-up. Each part predicts all queued commands again.
const PART_MS: i64 = 500;

/// The maximum size of the events that wait for the end of their catch-up. A load needs no such buffer.
const MAX_WAITING_BYTES: usize = 128 << 20;

/// A catch-up that is under way, or goes on after a backoff.
#[derive(Debug, Default)]
pub(super) struct CatchUp {
    /// The events that the engine lacks, a line each, and their end.
    lines: String,
    pub(super) tail: LogTail,
    /// True if the log begins with it.
    pub(super) is_first: bool,
    /// The response of `start`, and those of the tables.
    pub(super) state: Option<String>,
    pub(super) lists: Vec<TableList>,
    /// True if only time has caused it.
    is_poll: bool,
    /// True if it is a first one that replaces all that the engine has, once it is complete.
    is_replacement: bool,
    /// The time from which it is overdue, once it has a page and awaits more.
    deadline: Option<i64>,
    stage: CatchUpStage,
}

#[derive(Debug, Default, PartialEq, Eq)]
enum CatchUpStage {
    #[default]
    Pulling,
    /// A page of a load waits for the engine, and more follow.
    HasPage,
    /// A part of an overdue catch-up waits for the engine, and more follow.
    HasPart,
    /// All events wait for the engine.
    Complete,
}

impl Client {
    /// Begins a catch-up, after the pages that a failed one has left.
    pub(super) fn begin_catch_up(&mut self) {
        let backend = &self.backend;
        let is_due = backend.must_begin_anew || backend.tail.origin != backend.origin;
        if is_due && !backend.catch_up.as_ref().is_some_and(|it| it.is_first) {
            self.begin_anew();
        }
        self.queue.note_catch_up();
        self.keeping.catch_up_date = None;
        let backend = &mut self.backend;
        let new = || CatchUp { tail: backend.tail.clone(), ..CatchUp::default() };
        let mut catch_up = backend.catch_up.take().unwrap_or_else(new);
        catch_up.is_poll = !core::mem::take(&mut backend.is_requested);
        self.begin_lists(&mut catch_up);
        self.call_next(catch_up);
    }

    /// Prepares a first catch-up. Rows that are shown stay until it is complete, but are not current.
    fn begin_anew(&mut self) {
        let has_events = Position::START < self.position();
        let is_replacement = has_events && self.phase == Phase::Following;
        if has_events && !is_replacement {
            self.reload();
        }
        self.keeping.is_behind |= is_replacement;
        self.backend.must_begin_anew = true;
        let tail = LogTail::of_origin(&self.backend.origin);
        self.backend.catch_up =
            Some(CatchUp { tail, is_first: true, is_replacement, ..CatchUp::default() });
    }

    pub(super) fn pull(&mut self, catch_up: CatchUp) {
        let request = self.begin_read();
        let after = catch_up.tail.before.clone();
        self.backend.calls.push_back(BackendCall::Pull { request, after });
        self.backend.catch_up = Some(catch_up);
    }

    pub(super) fn receive_page(&mut self, mut page: Result<EventPage, PageError>) {
        let Some(mut catch_up) = self.backend.catch_up.take() else { return };
        let empty_since = self.backend.empty_since.take().unwrap_or(self.now);
        let is_expired = page.as_ref().is_ok_and(|page| page.is_expired);
        if is_expired && !self.backend.shape.has_start {
            return self.refuse("pull", &PageProblem::Expired.into());
        }
        if is_expired && catch_up.is_first {
            return self.refuse("pull", &PageProblem::ExpiredAtOnce.into());
        }
        if is_expired || page.as_ref().is_ok_and(|page| catch_up.tail.lacks_exact_integers(page)) {
            self.queue.note_expiry(self.now);
            self.backend.must_begin_anew = true;
            self.backend.is_requested = true;
            self.keeping.is_behind = true;
            return;
        }
        if let Some(page) = page.as_ref().ok().filter(|page| !page.events.is_empty()) {
            if catch_up.tail.cursor.is_none() {
                self.backend.unfound.clone_from(&page.unfound);
            }
            self.backend.unfound.retain(|field| page.unfound.contains(field));
        }
        let ends_part = self.is_overdue(&catch_up)
            && page.as_mut().is_ok_and(|page| page.end_between_commands(catch_up.lines.is_empty()));
        match page.and_then(|page| catch_up.tail.advance(page, &mut catch_up.lines)) {
            Err(error) => self.refuse("pull", &error),
            Ok(PageFit::Continues { .. }) if ends_part => {
                self.note_lag();
                self.backend.catch_up = Some(CatchUp { stage: CatchUpStage::HasPart, ..catch_up });
            }
            Ok(PageFit::Continues { has_more }) => self.continue_catch_up(catch_up, has_more),
            Ok(PageFit::Empty) if self.now - empty_since < MAX_LAG_MS => {
                let name = self.name_of(0);
                self.retry_pull(format!("`pull` of `{name}` no longer returns the last event"));
                self.backend.empty_since = Some(empty_since);
                self.backend.pulls.due = self.backend.pulls.due.min(empty_since + MAX_LAG_MS);
                self.backend.catch_up = Some(catch_up);
            }
            Ok(PageFit::Empty | PageFit::OtherEvent) => {
                let message = format!(
                    "`pull` of `{}` has not returned the event at the cursor `{}` again with the \
                     same id, type, subject and data, so all events were loaded anew. If the backend \
                     has lost none, check that it returns the oldest first",
                    self.name_of(0),
                    catch_up.tail.cursor.unwrap_or_default(),
                );
                self.backend.notice = Some(message.clone());
                self.reload();
                self.retry_pull(message);
            }
            Ok(PageFit::OtherGeneration) => {
                self.reload();
                self.retry_pull(format!("`{}` has a new `generation`", self.name_of(0)));
            }
        }
    }

    pub(super) fn continue_catch_up(&mut self, mut catch_up: CatchUp, has_more: bool) {
        self.received_at = self.now;
        if !has_more || self.phase != Phase::Following {
            catch_up.stage = if has_more { CatchUpStage::HasPage } else { CatchUpStage::Complete };
            self.backend.catch_up = Some(catch_up);
        } else if catch_up.lines.len() <= MAX_WAITING_BYTES {
            if self.is_overdue(&catch_up) {
                self.note_lag();
            }
            catch_up.deadline.get_or_insert(self.now + STALE_MS);
            self.pull(catch_up);
        } else {
            self.reload();
        }
    }

    fn is_overdue(&self, catch_up: &CatchUp) -> bool {
        !catch_up.is_replacement && catch_up.deadline.is_some_and(|deadline| deadline <= self.now)
    }

    /// Notes that a pull has succeeded, and that the backend is still ahead.
    fn note_lag(&mut self) {
        self.received_at = self.now;
        self.backend.is_live = false;
        self.backend.is_lagging = true;
        self.problem = Some(["`pull` of `", self.name_of(0), "` still has more events"].concat());
        self.note_pulls_work();
    }

    fn note_pulls_work(&mut self) {
        // One failure is no outage. If it were, a backend that fails often would get no backoff.
        if core::mem::take(&mut self.backend.pulls.failures) > 1 {
            self.queue.end_backoff(self.now);
        }
        self.timeouts.forget_misses();
    }

    pub(in crate::client) fn has_pulled_events(&self) -> bool {
        self.backend.catch_up.as_ref().is_some_and(|it| it.stage != CatchUpStage::Pulling)
    }

    /// Returns true while a backend's whole log is pulled, page by page.
    pub(in crate::client) fn is_pulling_log(&self) -> bool {
        self.phase != Phase::Following && self.backend.catch_up.is_some()
    }

    /// Gives the engine the events that wait for it, all or none. Returns true if it has new ones.
    pub(in crate::client) fn apply_pulled(
        &mut self,
        engine: &mut Engine,
    ) -> Result<bool, MirrorError> {
        if self.backend.tail.needs_search() {
            self.backend.tail.search_integers(engine.log());
            if let Some(catch_up) = &mut self.backend.catch_up {
                catch_up.tail = self.backend.tail.clone();
            }
        }
        let waiting = self.backend.catch_up.take_if(|it| it.stage != CatchUpStage::Pulling);
        let Some(mut catch_up) = waiting else { return Ok(false) };
        match self.row_lines(engine, &mut catch_up) {
            Ok(lines) => catch_up.lines.insert_str(0, &lines),
            Err(refusal) => {
                let (call, problem) = *refusal;
                self.refuse(&call, &problem.into());
                self.call_backend();
                return Ok(false);
            }
        }
        if core::mem::take(&mut catch_up.is_first) {
            self.backend.must_begin_anew = false;
            if self.backend.shape.has_start {
                self.queue.note_state();
            }
        }
        if core::mem::take(&mut catch_up.is_replacement) {
            // The engine loses the old events and gets these in the next step, before anybody reads it.
            self.reload();
            self.backend.catch_up = Some(catch_up);
            return Ok(false);
        }
        let Some(mirror) = &mut self.mirror else { return Ok(false) };
        let CatchUp { lines, tail, is_poll, stage, .. } = catch_up;
        let before = engine.head();
        match mirror.append_pulled(engine, &lines) {
            Err(MirrorError::Refused { .. }) => {
                let id = first_missing_id(engine.log(), before, &lines).unwrap_or_default();
                engine.rewind(before);
                self.refuse("pull", &PageProblem::NotLogged { id }.into());
            }
            Err(error) => return Err(error),
            Ok(()) => {
                // A reload takes back all progress, so a load that causes one after another has to end.
                if self.reloads == 0 {
                    self.handshake.note_progress(self.now);
                }
                self.backend.tail = tail.clone();
                if stage == CatchUpStage::HasPage {
                    self.pull(CatchUp { tail, ..CatchUp::default() });
                } else if stage == CatchUpStage::HasPart {
                    self.end_part(engine.log(), tail);
                } else {
                    let is_unannounced = is_poll && !lines.is_empty() && !self.backend.is_requested;
                    self.end_catch_up(engine.log(), is_unannounced);
                }
            }
        }
        self.call_backend();
        Ok(before < engine.head())
    }

    /// The rest is a catch-up of its own, so it confirms the commands that were accepted meanwhile.
    fn end_part(&mut self, log: &Log, tail: LogTail) {
        self.backend.refusal = None;
        self.confirm_pushed(log);
        let deadline = Some(self.now + PART_MS);
        self.backend.catch_up = Some(CatchUp { tail, deadline, ..CatchUp::default() });
        self.begin_catch_up();
    }

    fn end_catch_up(&mut self, log: &Log, is_unannounced: bool) {
        self.backend.is_lagging = false;
        let was_live = core::mem::replace(&mut self.backend.is_live, true);
        if is_unannounced || !was_live {
            // Its connection may have ended without a sign.
            self.abort(&is_listen);
        }
        // Only a pull with an overlap shows that the next one will not cause another reload.
        if self.phase == Phase::Following {
            self.note_pulls_work();
        }
        if self.phase == Phase::Loading {
            self.outputs.push_back(ClientOutput::Ready { is_node: true });
        }
        self.signal(Signal::CaughtUp);
        // The problem of a `listen` that has failed stays during its backoff.
        if !was_live || self.backend.listens.due <= self.now {
            self.problem = None;
        }
        self.keeping.is_behind = false;
        self.note_complete();
        self.backend.refusal = None;
        self.backend.poll_at = self.now + self.backend.poll_ms;
        self.confirm_pushed(log);
    }

    /// Reports the faulty result of a call. A program that waits for its first events gets that as an error.
    pub(super) fn refuse(&mut self, call: &str, error: &PageError) {
        let message = ["`", call, "` of `", self.name_of(0), "`: ", &error.to_string()].concat();
        if error.has_events() {
            self.backend.refusal = Some(message.clone());
        }
        if self.phase == Phase::Loading && !self.handshake.retries_forever {
            self.fail(ClientError::new("follow-failed", message));
        } else {
            self.retry_pull(message);
        }
    }

    pub(super) fn retry_pull(&mut self, message: String) {
        // The other tables are listed again too.
        self.abort(&is_pull);
        let backend = &mut self.backend;
        backend.pulls.due =
            self.now + self.timeouts.backoff_ms(backend.pulls.failures, MAX_BACKOFF_MS);
        backend.pulls.failures += 1;
        backend.is_requested = true;
        backend.is_live = false;
        backend.is_lagging = false;
        self.note_failure(RequestFailure::lost(message));
    }

    /// Does the backend's part of a reload. Accepted commands may be lost too, so they are pushed again.
    pub(in crate::client) fn reload_backend(&mut self) {
        self.restart_backend();
        self.send_all_again();
        self.handshake.goal = None;
        self.note_complete();
        let backend = &mut self.backend;
        backend.tail = LogTail::default();
        backend.rows = RowIndex::default();
        backend.catch_up = None;
        backend.is_live = false;
    }
}

/// Returns the id of the first line that a log does not have in its place after a position.
fn first_missing_id(log: &Log, after: Position, lines: &str) -> Option<String> {
    let mut logged = log.after(after);
    let mut ids = lines.lines().filter_map(|line| Some(NewEvent::from_json(line).ok()?.id));
    ids.find(|id| logged.next().is_none_or(|event| event.id != *id))
}
