//! Lets the node check the projectors of a follower of a slice.
//!
//! The node's own digests cover the rows of other users, so such a follower never gets them. It
//! posts its digests to `/slice/check`, where the node folds the slice with its projectors. That is
//! costly, so checks back off. Only a new connection or a new type of event is checked at once.

use alloc::string::String;
use alloc::vec::Vec;
use alloc::{format, vec};
use core::fmt::Write as _;

use everview_core::json::{Json, quote};
use everview_core::{Digest, Engine, Position};

use super::pending_request::RequestPurpose;
use super::{Client, Status, outdated};
use crate::wire::SliceSum;
use crate::wire::digests::{projected_views, view_signature};

/// The first and the longest backoff between two checks, in milliseconds.
const MIN_BACKOFF_MS: i64 = 1_000;
const MAX_BACKOFF_MS: i64 = 60_000;

/// The checks on one connection to a node.
#[derive(Debug, Default)]
pub(super) struct SliceCheck {
    /// The last position and the number of events: of the last request, and of the last one that was replayed.
    requested: Option<(Position, u64)>,
    replayed: Option<(Position, u64)>,
    /// The number of event types at the last request.
    types: usize,
    sent_at: i64,
    backoff_ms: i64,
    /// The views that the node has found to differ.
    differing: Vec<String>,
    /// True until the last response has reached the outdated views.
    has_news: bool,
}

impl Client {
    /// Takes over the result of the last check, and begins the next one when it is due.
    pub(super) fn check_slice(&mut self, engine: &Engine) {
        let is_check = |purpose| purpose == RequestPurpose::SliceCheck;
        // The next connection may be to another version of the node.
        if self.status() != Status::Live || !self.agreement.has_upcasters_of(engine) {
            self.slice_check = SliceCheck::default();
            return self.abort(&is_check);
        }
        if core::mem::take(&mut self.slice_check.has_news) {
            self.agreement
                .set_outdated(outdated::with_readers(engine, &self.slice_check.differing));
        }
        let Some(link) = self.link().filter(|link| link.decoder.digests.is_some()) else { return };
        let position = link.position();
        let state = Some((position, link.count()));
        let is_current = engine.head().get() == link.count() && engine.position() == engine.head();
        if !is_current || self.has_request(&is_check) || projected_views(engine).next().is_none() {
            return;
        }
        let check = &mut self.slice_check;
        let types = event_types(engine).count();
        if types != check.types {
            check.backoff_ms = check.backoff_ms.min(MIN_BACKOFF_MS);
        }
        if check.replayed == state || self.now < check.sent_at + check.backoff_ms {
            return;
        }
        check.requested = state;
        check.types = types;
        check.sent_at = self.now;
        check.backoff_ms = (check.backoff_ms * 2).clamp(MIN_BACKOFF_MS, MAX_BACKOFF_MS);
        let body = request_body(engine, position, &self.agreement.text);
        let url = [self.name_of(self.subscription.node), "/slice/check"].concat();
        let headers = vec![("content-type", "application/json".into())];
        self.fetch(RequestPurpose::SliceCheck, self.subscription.node, url, headers, Some(body));
    }
}

impl SliceCheck {
    pub(super) fn receive(&mut self, response: Json<'_>) {
        let Some(views) = response.get("differing") else { return };
        // Without a replay, the node cannot tell that a view is right again.
        if response.get("replayed").and_then(Json::as_bool) == Some(true) {
            self.replayed = self.requested;
            self.differing.clear();
        }
        for view in views.elements().filter_map(Json::as_str).map(String::from) {
            if !self.differing.contains(&view) {
                self.differing.push(view);
            }
        }
        self.has_news = true;
    }
}

fn event_types(engine: &Engine) -> impl Iterator<Item = &str> {
    engine.log().types().filter(|(_, events)| 0 < *events).map(|(name, _)| name)
}

fn request_body(engine: &Engine, position: Position, definitions: &str) -> String {
    let mut sum = SliceSum::default();
    engine.log().streams().for_each(|(stream, events)| sum.add(stream, events));
    let definitions = Digest::of(definitions.as_bytes());
    let position = position.get();
    let mut body =
        format!(r#"{{"position":{position},"sum":"{sum}","definitions":"{definitions}","types":["#);
    let types: Vec<String> = event_types(engine).map(Into::into).collect();
    for (index, name) in types.iter().enumerate() {
        body.push_str(if index == 0 { "" } else { "," });
        quote(name, &mut body);
    }
    body.push_str("],\"views\":{");
    for (index, view) in projected_views(engine).filter(|it| it.failure().is_none()).enumerate() {
        body.push_str(if index == 0 { "" } else { "," });
        quote(view.name(), &mut body);
        let signature = view_signature(engine, view, &types);
        // Writing to a String cannot fail.
        let _ = write!(body, r#":{{"signature":"{signature}","digest":"{}"}}"#, view.digest());
    }
    body + "}}"
}
