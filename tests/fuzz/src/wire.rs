//! The decoder of the wire reads the same frames however the bytes are cut, and what it accepts is
//! read the same when it is written again. No bytes make a follower panic or leave a gap.

use everview_core::{Position, Timestamp};
use everview_sync::wire::{Decoder, Frame, Link, LinkInput, LinkOutput};

/// The first byte gives the size of the pieces, and the rest is what a server sends.
pub fn check(bytes: &[u8]) {
    let Some((&size, sent)) = bytes.split_first() else { return };
    let size = usize::from(size).max(1);
    let whole = frames(sent, usize::MAX);
    assert_eq!(frames(sent, size), whole);
    for frame in whole.0 {
        let mut text = String::new();
        frame.write(&mut text);
        // Line breaks in an event are written as spaces.
        if !matches!(&frame, Frame::Event { json, .. } if json.contains(['\n', '\r'])) {
            assert_eq!(frames(text.as_bytes(), size), (vec![frame], None));
        }
    }
    follow(sent, size);
}

/// Returns the frames up to the first error, and that error.
fn frames(sent: &[u8], size: usize) -> (Vec<Frame>, Option<String>) {
    let mut decoder = Decoder::default();
    let mut frames = Vec::new();
    let mut feed = |piece| decoder.feed(piece, &mut |frame| frames.push(frame)).err();
    let error = sent.chunks(size).find_map(&mut feed).map(|error| error.to_string());
    (frames, error)
}

fn follow(sent: &[u8], size: usize) {
    let now = Timestamp::from_millis(0);
    let mut link = Link::new(vec!["http://a".into()], 7, now);
    let mut out = Vec::new();
    link.step(now, LinkInput::Tick, &mut out);
    for bytes in sent.chunks(size) {
        link.step(now, LinkInput::Bytes { request: 1, bytes }, &mut out);
    }
    let mut head = Position::START;
    for output in out {
        match output {
            LinkOutput::Apply { position, .. } => {
                head = head.next();
                assert_eq!(position, head);
            }
            LinkOutput::Rewind(position) => head = position.min(head),
            _ => {}
        }
    }
    assert_eq!(link.position(), head);
}
