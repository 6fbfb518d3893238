//! Finds types of events whose writers and readers do not fit each other.
//!
//! The log knows an event only by the name of its type. So the compiler notices neither that two enums have a
//! `Shipped`, nor that a variant was renamed after its events were stored. A page does not call this, and so does
//! not link it.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::any::type_name;

use super::{AnyDecider, CommandBus, Message};
use crate::Engine;
use crate::projection::StreamPatterns;
use crate::upcast::{unversioned, version_among};

/// The events of a typed decider.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct DeciderEvents {
    /// The Rust type of its events.
    message: &'static str,
    written: &'static [&'static str],
    read: &'static [&'static str],
    aliases: &'static [(&'static str, &'static str)],
    streams: StreamPatterns,
}

impl DeciderEvents {
    pub(super) fn of<E: Message>(streams: StreamPatterns) -> Self {
        Self {
            message: type_name::<E>(),
            written: E::TYPES,
            read: E::RECORDED_TYPES,
            aliases: E::TYPE_ALIASES,
            streams,
        }
    }
}

/// What the deciders of a bus write and read. It can be sent to the thread of the views.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct EventUsage {
    deciders: Vec<DeciderEvents>,
    /// True if there are typed deciders, and no others, which might write and read anything.
    is_complete: bool,
}

impl CommandBus {
    /// Returns what its deciders write and read.
    #[doc(hidden)]
    pub fn event_usage(&self) -> EventUsage {
        let all: Vec<_> = self.distinct_deciders().map(AnyDecider::events).collect();
        let is_complete = !all.is_empty() && all.iter().all(Option::is_some);
        EventUsage { deciders: all.into_iter().flatten().collect(), is_complete }
    }
}

impl EventUsage {
    /// Returns the types of events that typed deciders read, sorted.
    pub fn read_types(&self) -> Vec<&'static str> {
        let mut types: Vec<_> = self.deciders.iter().flat_map(|it| it.read).copied().collect();
        types.sort_unstable();
        types.dedup();
        types
    }

    /// Returns a sentence for each misfit with the views and the log of an engine. Stored types for which
    /// `is_internal` holds need no reader.
    pub fn notices(&self, engine: &Engine, is_internal: fn(&str) -> bool) -> Vec<String> {
        let mut notices = self.invalid_patterns(engine);
        for (index, one) in self.deciders.iter().enumerate() {
            // Deciders that share a type of events mean the same by its names.
            for other in self.deciders[..index].iter().filter(|it| it.message != one.message) {
                let shared = one.written.iter().filter_map(|it| version_among(it, other.written));
                notices.extend(shared.filter_map(|name| two_writers(name, [other, one], engine)));
            }
        }
        notices.extend(self.missed_aliases(engine));
        if self.is_complete {
            notices.extend(self.unread_types(engine, is_internal));
            notices.extend(self.unwritten_types(engine));
        }
        notices.dedup();
        notices
    }

    fn invalid_patterns(&self, engine: &Engine) -> Vec<String> {
        let of_deciders = self.deciders.iter().map(|it| (it.message, it.streams));
        let of_views = engine.event_readers().into_iter().map(|it| (it.view, it.streams));
        let notice = |(owner, streams): (&str, StreamPatterns)| {
            let found = streams.invalid()?;
            Some(format!("the streams of `{owner}`: expected `*` only at the end, found `{found}`"))
        };
        of_deciders.chain(of_views).filter_map(notice).collect()
    }

    /// An alias belongs to one Rust type, so a declared view, or one with another type, does not know it.
    fn missed_aliases(&self, engine: &Engine) -> Vec<String> {
        let mut notices = Vec::new();
        for decider in &self.deciders {
            let stored = decider.aliases.iter().filter(|(alias, _)| {
                engine.log().type_index(alias).is_some() && engine.upcast_targets(alias).is_empty()
            });
            for (alias, name) in stored {
                let missing = engine.event_readers().into_iter().filter(|it| {
                    it.streams.overlaps(decider.streams)
                        && it.named_types.contains(name)
                        && !it.named_types.contains(alias)
                });
                notices.extend(missing.map(|reader| {
                    format!(
                        "the view `{}` reads `{name}`, but not the events that the log has under its former name \
                         `{alias}`. Add `upcasters.\"{alias}\".to = \"{name}\"` to the definitions",
                        reader.view
                    )
                }));
            }
        }
        notices
    }

    fn unread_types(&self, engine: &Engine, is_internal: fn(&str) -> bool) -> Vec<String> {
        let is_read = |stored: &str| {
            let mut names = engine.upcast_targets(stored);
            names.push(stored);
            // A decider that meets another version of one of its types fails, and says so itself.
            self.deciders
                .iter()
                .any(|it| names.iter().any(|name| version_among(name, it.read).is_some()))
        };
        let unread =
            engine.ignored_types().filter(|(name, _)| !is_internal(name) && !is_read(name));
        let notice = |(name, _)| {
            format!(
                "the log has events of the type `{name}`, which no decider and no view reads. If it was renamed, \
                 write `#[serde(alias = \"{name}\")]` before its new name"
            )
        };
        unread.map(notice).collect()
    }

    fn unwritten_types(&self, engine: &Engine) -> Vec<String> {
        let decided = self.deciders.iter().flat_map(|it| it.read.iter().copied());
        let stored = engine.log().types().filter(|(_, count)| 0 < *count).map(|(name, _)| name);
        let mut written: Vec<&str> = decided.chain(stored).collect();
        written.extend(written.clone().into_iter().flat_map(|name| engine.upcast_targets(name)));
        let mut notices = Vec::new();
        for reader in engine.event_readers() {
            let unwritten =
                reader.types.iter().filter(|name| version_among(name, &written).is_none());
            notices.extend(unwritten.map(|name| {
                format!(
                    "the view `{}` reads events of the type `{name}`, which no decider writes and the log does \
                     not have",
                    reader.view
                )
            }));
        }
        notices
    }
}

/// Returns a sentence unless the two deciders and all views tell their events of a name apart by the streams.
fn two_writers(name: &str, writers: [&DeciderEvents; 2], engine: &Engine) -> Option<String> {
    let [one, other] = writers;
    let both = format!(
        "`{}` and `{}` both have an event `{}`",
        one.message,
        other.message,
        unversioned(name)
    );
    if one.streams.overlaps(other.streams) {
        return Some(format!(
            "{both}, so each is read as the other. Rename one with `#[message(name = \"…\")]`, or set the \
             `STREAMS` of both aggregates and the `streams` of their views"
        ));
    }
    let mut versions =
        writers.iter().flat_map(|it| it.written).filter(|it| unversioned(it) == unversioned(name));
    if let Some(converted) =
        versions.find(|it| engine.upcast_targets(it).iter().any(|to| to != *it))
    {
        return Some(format!(
            "{both}, and the upcaster of `{converted}` converts those of all streams. Keep a variant for the old \
             version instead"
        ));
    }
    let mut readers = engine.event_readers().into_iter();
    // A view that names the streams of both has chosen to do so.
    let mixing = readers
        .find(|it| it.unconditional_types.iter().any(|it| unversioned(it) == unversioned(name)))?;
    Some(format!(
        "{both}, and the view `{}` reads those of all streams. Name its `streams`, or in a declared view add `when`",
        mixing.view
    ))
}
