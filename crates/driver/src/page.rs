//! The events of a page that matter to its connections.

use std::rc::Rc;

use everview_sync::client::{ClientInput, FeedPace};

use crate::Driver;

/// A change of the page. A worker learns of most of them only from its page.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum PageChange {
    /// The network may be back, or the user has switched tabs.
    Wake,
    /// The browser freezes the page or puts it into the back/forward cache, where it would keep its connections.
    Leave,
    /// The page runs again.
    Return,
}

impl Driver {
    /// Gives up the stream of a page that was left, and resumes it at once afterwards.
    pub fn note_page(self: &Rc<Self>, change: PageChange) {
        match change {
            PageChange::Leave => {
                self.stream_limit.leave();
                return self.set_pace(FeedPace::Away);
            }
            PageChange::Return => self.set_pace(FeedPace::Stream),
            PageChange::Wake => {}
        }
        self.note_use();
        self.step(ClientInput::Wake);
    }

    /// Gives this page's stream priority over those of the site's other tabs.
    pub fn note_use(&self) {
        self.stream_limit.note_use();
    }

    /// Chooses between streaming and polling, whenever bytes of events arrive. Hidden tabs get few timers.
    pub(crate) fn share_connections(self: &Rc<Self>, url: &str) {
        let must_poll = self.stream_limit.must_poll(url);
        self.set_pace(if must_poll { FeedPace::Poll } else { FeedPace::Stream });
    }

    fn set_pace(self: &Rc<Self>, pace: FeedPace) {
        if self.pace.replace(pace) != pace {
            self.step(ClientInput::Pace(pace));
        }
    }
}
