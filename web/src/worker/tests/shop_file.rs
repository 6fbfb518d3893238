//! Files that come with the views of the made-up shop, on which most tests are run.

use crate::worker::example::shop_definitions;
use crate::worker::opening::{FileOpener, OpenedLog, OpeningError, OpeningStep, OwnViews};

pub(super) fn shop_views() -> OwnViews {
    OwnViews { definitions: shop_definitions(), boards: String::new() }
}

pub(super) fn shop_opener(name: &str) -> FileOpener {
    FileOpener::new(name.into(), None, None, 0.0).with_views(shop_views())
}

/// Opens a file that needs no mapping.
pub(super) fn opened(name: &str, bytes: &[u8]) -> Result<OpenedLog, OpeningError> {
    let mut opening = shop_opener(name);
    opening.feed(bytes);
    opening.end();
    loop {
        match opening.step(None)? {
            OpeningStep::Again => {}
            OpeningStep::Done => return opening.finish(),
            OpeningStep::AsksEncoding(_) => opening.choose_encoding("utf-8".into()),
            OpeningStep::Hungry => panic!("the end was told"),
            OpeningStep::Asks(question) | OpeningStep::Unreadable(question, _) => {
                panic!("it asks: {question:?}")
            }
        }
    }
}
