//! Capsules: a place with its events, to hand on.

use everview_core::{Capsule, Divergence, Engine, Position};
use everview_protocol::session::{CapsuleTexts, OpenedCapsule, SharedCapsule, Source, Verdict};

use super::fork_set::ForkSet;
use super::opening::OpenedLog;
use super::saved_session::{ReopenError, opened, replay};
use crate::model::format::host;
use crate::model::place::Place;
use crate::model::route::{Bookmark, Breakpoint, Marks, Route};

/// The maximum number of bytes of the events in a capsule. Every release opens capsules of up to 64 MiB, and the
/// rest is left for definitions and forks.
const INSIDE_BYTES: usize = 60 << 20;

/// The number of positions at which the views of a capsule are compared.
const DIGESTS: u32 = 64;

/// The beginning of the name of a session that was opened from a capsule.
const CAPSULE_OF: &str = "capsule of ";

/// The parts of a capsule beside its events and forks.
pub(super) struct CapsuleContent<'a> {
    pub(super) source: &'a Source,
    pub(super) definitions: &'a str,
    pub(super) boards: &'a str,
    pub(super) place: Place,
}

/// Makes a capsule, with the events if they fit. Returns nothing if they do not and their
/// source is not a file, which others could have.
pub(super) fn make_capsule(
    content: &CapsuleContent<'_>,
    fork_set: &mut ForkSet,
) -> Option<SharedCapsule> {
    let forks = fork_set.plans();
    let engine = fork_set.root_mut();
    // The estimate comes first, since making the bytes could take all the memory.
    let is_few = engine.log().stored_bytes() <= 2 * INSIDE_BYTES;
    let events = is_few.then(|| engine.store(Position::START));
    let events = events.filter(|events| events.len() <= INSIDE_BYTES);
    let name = match content.source {
        Source::Simulation { seed } => format!("simulation-{seed}"),
        Source::Scenario { .. } => "simulated-scenario".to_owned(),
        Source::Server { url } => host(url).to_owned(),
        Source::File { name, .. } => name.trim_start_matches(CAPSULE_OF).to_owned(),
    };
    let has_events = events.is_some();
    let is_kept = matches!(content.source, Source::File { url: None, .. });
    (has_events || is_kept).then(|| {
        let place = content.place.to_string();
        let mut fields = fields_of_route(&content.place.route);
        let texts = CapsuleTexts { boards: content.boards, place: Some(&place) };
        fields.breakpoints.extend(texts.to_entries());
        let capsule = Capsule {
            name: name.clone(),
            events,
            definitions: content.definitions.into(),
            proof: Capsule::proof(engine, DIGESTS),
            forks,
            ..fields
        };
        SharedCapsule { name: format!("{name}.everview"), bytes: capsule.to_bytes(), has_events }
    })
}

/// Opens a capsule with its events. The session gets another name, so that it does not replace the
/// kept session from which the capsule was made.
///
/// # Errors
///
/// Returns an error if a part is damaged, or if the views cannot be defined.
pub(super) fn uncapsule(
    mut capsule: Capsule,
    events: &[u8],
) -> Result<(OpenedLog, OpenedCapsule), ReopenError> {
    let mut engine = replay(&capsule, events)?;
    let place = CapsuleTexts::of(&capsule).place;
    let opened_capsule = OpenedCapsule {
        place: place.map_or_else(|| route_of_fields(&capsule).to_string(), Into::into),
        verdict: verdict(&capsule, &mut engine),
    };
    capsule.name.insert_str(0, CAPSULE_OF);
    Ok((opened(capsule, engine, false), opened_capsule))
}

fn verdict(capsule: &Capsule, engine: &mut Engine) -> Verdict {
    let divergence = match capsule.check(engine) {
        Ok(digest) => {
            let digest = digest.to_string();
            let positions = capsule.proof.len() as u64;
            return Verdict::Reproduced { digest, positions };
        }
        Err(divergence) => divergence,
    };
    let reason = divergence.to_string();
    if let Divergence::Views { after, at, .. } = divergence {
        return Verdict::Diverged { after: after.get(), at: at.get(), reason };
    }
    let common = engine.head().min(capsule.head()).get();
    Verdict::Diverged { after: common, at: common + 1, reason }
}

/// Returns a capsule with the parts of a route that have fields of their own, which every release reads.
fn fields_of_route(route: &Route) -> Capsule {
    let bookmarks = route.bookmarks.iter().map(|it| (Position::new(it.position), it.name.clone()));
    let breakpoints = route.breakpoints.iter().filter(|it| !it.view.is_empty());
    Capsule {
        position: route.at.map(Position::new),
        marks: [route.marks.a, route.marks.b].map(|mark| mark.map(Position::new)),
        bookmarks: bookmarks.collect(),
        breakpoints: breakpoints.map(|it| (it.view.clone(), it.condition.clone())).collect(),
        ..Capsule::default()
    }
}

/// Returns the route of a capsule that has no text of a place.
fn route_of_fields(capsule: &Capsule) -> Route {
    let [a, b] = capsule.marks.map(|mark| mark.map(Position::get));
    let bookmarks = capsule.bookmarks.iter().cloned();
    let breakpoints = capsule.breakpoints.iter().filter(|(view, _)| !view.is_empty()).cloned();
    Route {
        at: capsule.position.map(Position::get),
        marks: Marks { a, b },
        bookmarks: bookmarks.map(|(at, name)| Bookmark { position: at.get(), name }).collect(),
        breakpoints: breakpoints.map(|(view, condition)| Breakpoint { view, condition }).collect(),
        ..Route::default()
    }
}
