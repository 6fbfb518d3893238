//! Imports a log: a backup, that of a node, or its copy.
//!
//! If the target is a beginning of it, it moves whole. Otherwise the two have parted, and the events
//! that the target lacks get new positions.

use std::collections::HashMap;

use everview_core::{NewEvent, Position};
use everview_node::log::metadata::{RestoreRecord, SEED};
use everview_node::log::transaction::MAX_BATCH_BYTES;
use everview_node::log::{
    EventLog as _, ImportOutcome, LogError, MovedEvent, MovedReceipt, SalvageReport, SourceLog,
    Tombstones, epoch_of_clock,
};
use everview_sync::wire::transaction::is_end;
use serde_json::{Value, json};

use super::archives::ArchivedStreams;
use super::files::EventBatch;
use super::tally::ImportTally;
use super::target::LogTarget;
use super::{BATCH_BYTES, EventTarget, ImportError, batches};
use crate::cli::jobs::note_of_restore;
use crate::cli::progress::counted;

/// The new position and version of each event that has left its own position.
type NewPlaces = HashMap<u64, (Position, u64)>;

#[derive(Clone, Copy)]
pub(super) struct LogImport {
    /// False if a target with the events of another log is refused.
    pub(super) may_append: bool,
    /// True if the reactions that come along begin paused.
    pub(super) pauses: bool,
}

/// The work that reactions may have missed when their log moves whole.
#[derive(Clone, Copy)]
enum MoveKind {
    /// The source may have gone on since, so its open jobs may have been sent.
    Restore { pauses: bool },
    /// The source is known to have all that its nodes have written.
    Lossless,
}

/// Moves the log of stopped nodes to a target that is empty, or has a beginning of it.
pub(super) fn move_lossless(
    source: &SourceLog,
    target: &mut LogTarget,
    tally: &mut ImportTally,
) -> Result<(), ImportError> {
    tally.bar.begin("events", Some(source.head.get()));
    if compare(source, target, tally)? < target.log().head() {
        return Err(ImportError::Arguments(
            "the new log has other events: name a new schema or stream".into(),
        ));
    }
    move_whole(source, target, MoveKind::Lossless, tally)
}

/// Imports events, receipts, metadata records, erasures and definitions.
pub(super) fn import(
    source: &SourceLog,
    target: &mut LogTarget,
    LogImport { may_append, pauses }: LogImport,
    tally: &mut ImportTally,
) -> Result<(), ImportError> {
    tally.bar.begin("events", Some(source.head.get()));
    let head = target.log().head();
    if Position::START < head && !may_append && source.is_compacted_apart_from(target.log()) {
        return Err(ImportError::Arguments(
            "a compaction lies between these two logs, so their positions do not match: import into an \
             empty log, or use a backup from the same side of the compaction. With --append, the events \
             that the target lacks follow its own, however old they are"
                .into(),
        ));
    }
    let shared = compare(source, target, tally)?;
    if shared == head {
        return move_whole(source, target, MoveKind::Restore { pauses }, tally);
    }
    if shared == Position::START && shared < source.head && !may_append {
        return Err(ImportError::Arguments(format!(
            "expected an empty log or a beginning of this one, found {} of another: import before \
             a node writes there. With --append, the events follow these at new positions",
            counted(head.get(), "event", "events")
        )));
    }
    let mut places = NewPlaces::new();
    for_each_page(source, shared, tally, |page, tally| {
        for events in batches(page, |moved| &moved.json) {
            tally.announce(target, events)?;
            let arrivals = target.append(events)?;
            tally.count(events, &arrivals);
            for (moved, arrival) in events.iter().zip(arrivals) {
                if let (Some(from), ImportOutcome::Stored { position, version, .. }) =
                    (moved.from, arrival)
                {
                    places.insert(from.position.get(), (position, version));
                }
            }
        }
        Ok(())
    })?;
    if shared < source.head {
        tally.say(&format!(
            "the target has other events from position {} on, so the later ones have new positions",
            shared.get() + 1
        ));
    }
    let left_out = move_receipts(source, target, Some((shared, &places)), tally)?;
    if 0 < left_out {
        let left_out =
            counted(left_out, "receipt or metadata record is", "receipts and metadata records are");
        tally.say(&format!("{left_out} left out, since the target's positions are others"));
    }
    // They may name a module, whose metadata records are left out.
    let own = target.definitions()?;
    if definitions(source)?.is_some_and(|(text, are_chosen)| are_chosen && Some(text) != own) {
        tally.say("the target keeps its own definitions");
    }
    Ok(())
}

/// Appends only the events of a log, as if they were those of a file.
pub(super) fn append_events(
    source: &SourceLog,
    target: &mut dyn EventTarget,
    tally: &mut ImportTally,
) -> Result<(), ImportError> {
    let mut read = 0;
    // The import ends at a damaged event too, and reports it.
    let pages = std::iter::from_fn(|| {
        let page = source.events(Position::new(read)).ok().filter(|page| !page.is_empty())?;
        read += page.len() as u64;
        Some(page)
    });
    target.check(&mut pages.flatten().filter_map(|moved| NewEvent::from_json(&moved.json).ok()))?;
    let mut batch = EventBatch::new(target);
    tally.bar.begin("events", Some(source.head.get()));
    for_each_page(source, Position::START, tally, |page, tally| {
        page.iter().try_for_each(|moved| batch.add(&moved.event, &moved.json, tally))
    })?;
    batch.flush(tally)
}

fn for_each_page(
    source: &SourceLog,
    mut after: Position,
    tally: &mut ImportTally,
    mut take: impl FnMut(&[MovedEvent], &mut ImportTally) -> Result<(), ImportError>,
) -> Result<(), ImportError> {
    let mut page = Vec::new();
    while after < source.head {
        // The events before a damaged one are still imported.
        let read =
            source.events(after).or_else(|error| take(&page, tally).and(Err(error.into())))?;
        after = Position::new(after.get() + read.len() as u64);
        page.extend(read);
        let bytes: usize = page.iter().map(|moved| moved.json.len()).sum();
        // The beginning of a transaction waits for the next page.
        let count = match page.iter().rposition(|moved| is_end(&moved.json)) {
            Some(last) if after < source.head => last + 1,
            None if after < source.head && bytes < MAX_BATCH_BYTES => 0,
            _ => page.len(),
        };
        let rest = page.split_off(count);
        take(&std::mem::replace(&mut page, rest), tally)?;
        tally.bar.show(after.get());
    }
    Ok(())
}

/// Returns the position up to which both logs have the same events. Streams among them that are
/// erased in the source are erased in the target. The source may be damaged there.
fn compare(
    source: &SourceLog,
    target: &mut LogTarget,
    tally: &mut ImportTally,
) -> Result<Position, ImportError> {
    let mut shared = Position::START;
    let mut tombstones = Tombstones::default();
    let mut skipped = 0;
    while shared < source.head.min(target.log().head()) {
        let page = match source.events(shared) {
            Ok(page) => page,
            Err(error) => {
                shared = shared.next();
                tombstones.extend(source.skip(shared, target.log())?.ok_or(error)?);
                skipped += 1;
                continue;
            }
        };
        let (count, erased) = target.log().compare(&page)?;
        tombstones.extend(erased);
        shared = Position::new(shared.get() + count as u64);
        tally.bar.show(shared.get());
        if count < page.len() {
            break;
        }
    }
    tally.known += shared.get();
    if 0 < skipped {
        let skipped = counted(skipped, "event", "events");
        tally.say(&format!("skipped {skipped} that the source has damaged, and the target whole"));
    }
    let erased = target.erase(&tombstones)?;
    if 0 < erased {
        tally.say(&format!("erased {}, as in the source", counted(erased, "stream", "streams")));
    }
    Ok(shared)
}

/// Appends the rest of a log to a target that is a beginning of it.
fn move_whole(
    source: &SourceLog,
    target: &mut LogTarget,
    kind: MoveKind,
    tally: &mut ImportTally,
) -> Result<(), ImportError> {
    let after = target.log().head();
    let is_alone = target.prepare_for(source)?;
    // A damaged text must stop the import before its events have moved.
    let definitions = definitions(source)?;
    let archived = ArchivedStreams::of(source, tally)?;
    // A running node could give an inherited slot to another stream.
    if let Some(archived) = archived.as_ref().filter(|_| is_alone) {
        archived.move_secrets(source, target)?;
    }
    let mut current = None;
    // Otherwise the journal of the source comes along, and tells which rows have had their work.
    let has_own_reactions = match target.metadata_record(SEED)? {
        Some(own) => source.metadata_record(SEED).is_ok_and(|seed| seed != Some(own)),
        None => false,
    };
    let term_of = |moved: &MovedEvent| {
        let terms = source.history.terms();
        let begun =
            terms.partition_point(|term| Some(term.first) <= moved.from.map(|it| it.position));
        terms[..begun].last().copied()
    };
    target.log().begin_bulk_load();
    let copied = for_each_page(source, after, tally, |page, tally| {
        for events in page.chunk_by(|one, other| term_of(one) == term_of(other)) {
            let term = term_of(&events[0]);
            if let Some(term) =
                term.filter(|term| is_alone && current.replace(*term) != Some(*term))
            {
                target.follow_term(term)?;
            }
            for events in batches(events, |moved| &moved.json) {
                if has_own_reactions {
                    tally.announce(target, events)?;
                }
                tally.count(events, &target.write(events, true)?);
            }
        }
        Ok(())
    });
    let indexed = target.log().end_bulk_load();
    copied?;
    indexed?;
    if let Some(archived) = archived {
        archived.move_slots(source, target, tally)?;
        if matches!(kind, MoveKind::Restore { .. }) {
            tally.say(
                "the source was compacted. Erasures in the target reach its archives only while these have no secrets \
                 but the target's: delete any other file or store of secrets, or else the archives",
            );
        }
    }
    let without_events = source.erasures_without_events(target.log())?;
    target.erase(&without_events)?;
    let others = move_receipts(source, target, None, tally)?;
    if 0 < others {
        let others = counted(others, "receipt or metadata record", "receipts and metadata records");
        tally.say(&format!("the target keeps {others} of its own under the same names"));
    }
    let is_changed = after == Position::START || 0 < tally.new + tally.receipts;
    // An interrupted import may have moved everything, and not yet begun its term.
    let begins_term = 0 < tally.new || target.log().history().epoch() <= source.history.epoch();
    let is_restore = match kind {
        MoveKind::Restore { pauses } => {
            (is_changed || begins_term) && !has_own_reactions && note_restore(target, pauses)?
        }
        MoveKind::Lossless => false,
    };
    match (definitions, target.definitions()?) {
        (Some((text, _)), Some(own)) if text == own => {}
        (Some((text, are_chosen)), own) if own.is_none() || are_chosen && is_changed => {
            target.define(&text, are_chosen)?;
            if own.is_some() {
                tally.say("the definitions of the target are replaced");
            }
        }
        (Some(_), _) => tally.say("the target keeps its own definitions"),
        (None, None) => tally.say("the source has no definitions: start a node with --views"),
        (None, Some(_)) => {}
    }
    // Later events must not pass for those of the source, and its clients follow only a higher epoch.
    if begins_term || is_restore {
        target.begin_after(epoch_of_clock().max(source.history.epoch()))?;
    }
    if is_restore {
        tally.say(&note_of_restore(matches!(kind, MoveKind::Restore { pauses: true })));
    }
    Ok(())
}

/// Tells the reactions that the source may have gone on since. Returns false if there are none.
fn note_restore(target: &mut LogTarget, pauses: bool) -> Result<bool, LogError> {
    let head = target.log().head();
    let record = RestoreRecord::new(head, pauses).for_log(&mut |name| target.metadata_record(name));
    let Some((name, text)) = record? else { return Ok(false) };
    target.write_receipts(&[MovedReceipt::metadata_record(&name, text, head)]).map(|()| true)
}

/// Returns the text of the definitions of a log, and true if somebody has chosen them.
fn definitions(source: &SourceLog) -> Result<Option<(String, bool)>, LogError> {
    let Some(stored) = source.definitions()? else { return Ok(None) };
    Ok(Some((stored.text(source.keys.as_ref())?, stored.are_chosen)))
}

/// Writes the receipts and metadata records that the target lacks, and returns the number of those
/// that it does not get. If the logs have `parted` at a position, only the receipts for commands move.
fn move_receipts(
    source: &SourceLog,
    target: &mut LogTarget,
    parted: Option<(Position, &NewPlaces)>,
    tally: &mut ImportTally,
) -> Result<u64, LogError> {
    tally.bar.begin("receipts and metadata records", source.receipt_count().ok());
    let mut batch = Vec::new();
    let mut bytes = 0;
    let mut seen = 0;
    let mut left_out = 0;
    let mut flush = |mut batch: Vec<MovedReceipt>| {
        for moved in batch.iter_mut().filter(|_| parted.is_none()) {
            moved.text = target.log().reseal(std::mem::take(&mut moved.text), source)?;
        }
        seen += batch.len() as u64;
        let (mut lacking, others) = target.log().lacking(batch)?;
        let count = lacking.len();
        if let Some((shared, places)) = parted {
            lacking.retain_mut(|moved_receipt| renumber(moved_receipt, shared, places).is_some());
        }
        left_out += if parted.is_some() { (count - lacking.len()) as u64 } else { others };
        target.write_receipts(&lacking)?;
        tally.receipts += lacking.len() as u64;
        tally.bar.show(seen);
        Ok::<_, LogError>(())
    };
    let SalvageReport { damaged, has_gaps } = source.receipts(|moved_receipt| {
        bytes += moved_receipt.text.len() + 64;
        batch.push(moved_receipt);
        if BATCH_BYTES < bytes {
            bytes = 0;
            flush(std::mem::take(&mut batch))?;
        }
        Ok(())
    })?;
    flush(batch)?;
    tally.lacks_receipts = has_gaps || !target.log().lacking(damaged)?.0.is_empty();
    Ok(left_out)
}

/// Gives the receipt for a command the new positions of its events. Returns none for a metadata
/// record, which may name positions in a form of its own, and if one of the events was not imported.
fn renumber(moved_receipt: &mut MovedReceipt, shared: Position, places: &NewPlaces) -> Option<()> {
    let mut receipt: Value = serde_json::from_str(&moved_receipt.text).ok()?;
    receipt.get("command")?.as_u64()?;
    receipt.get("accepted").or(receipt.get("rejected"))?;
    if let Some(accepted) = receipt.get_mut("accepted") {
        let (mut positions, mut version): (Vec<u64>, u64) =
            serde_json::from_value(accepted.take()).ok()?;
        for position in positions.iter_mut().filter(|position| shared.get() < **position) {
            let place = places.get(position)?;
            *position = place.0.get();
            version = place.1;
        }
        *accepted = json!([positions, version]);
    }
    receipt.as_object_mut()?.remove("last");
    // A restore up to an earlier position must not keep it without its events.
    moved_receipt.text = receipt.to_string();
    moved_receipt.position = Position::new(u64::MAX);
    Some(())
}
