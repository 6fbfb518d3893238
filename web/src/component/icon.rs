//! Icons, drawn as lines in the colour of the text around them, since few fonts have all of them.

use leptos::prelude::*;

/// An icon.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Icon {
    /// Go to the start.
    First,
    /// Go back by one.
    Back,
    Play,
    Pause,
    /// Go forward by one.
    Forward,
    /// Go to the end.
    Last,
    /// Opens a list below.
    Down,
    /// Search.
    Find,
    /// A link.
    Link,
    /// Light or dark.
    Theme,
    /// The user.
    Person,
    Settings,
    /// Marked moments.
    Flag,
    /// A scale with marks.
    Scale,
    Close,
    /// Opens a menu.
    More,
    Plus,
    Check,
    /// An alert.
    Bell,
    /// A number has grown.
    Rise,
    /// A number has shrunk.
    Fall,
    /// Save as a file.
    Save,
}

impl Icon {
    /// Draws the icon.
    pub(crate) fn draw(self) -> impl IntoView {
        let is_filled = matches!(self, Self::Play | Self::Pause);
        view! {
            <svg class="icon-sign" class:icon-filled=is_filled viewBox="0 0 16 16" aria-hidden="true">
                <path d=self.path() />
                {(self == Self::Theme).then(|| view! { <path class="icon-filled" d="M8 2.5v11a5.5 5.5 0 0 0 0-11z" /> })}
            </svg>
        }
    }

    const fn path(self) -> &'static str {
        match self {
            Self::First => "M4 3.5v9M12 3.5L7.5 8l4.5 4.5",
            Self::Back => "M10 3.5L5.5 8l4.5 4.5",
            Self::Play => "M5.5 3.5v9l7-4.5z",
            Self::Pause => "M5 4v8M11 4v8",
            Self::Forward => "M6 3.5L10.5 8 6 12.5",
            Self::Last => "M12 3.5v9M4 3.5L8.5 8 4 12.5",
            Self::Down => "M4 6l4 4 4-4",
            Self::Find => "M7 2.8a4.2 4.2 0 1 0 0 8.4 4.2 4.2 0 1 0 0-8.4zM10.2 10.2l3.3 3.3",
            Self::Link => {
                "M6.5 9.5l3-3M7.2 4.6l1.3-1.3a3 3 0 0 1 4.2 4.2l-1.3 1.3M8.8 11.4l-1.3 1.3a3 3 0 0 1-4.2-4.2l1.3-1.3"
            }
            Self::Theme => "M8 2.5a5.5 5.5 0 1 0 0 11 5.5 5.5 0 1 0 0-11z",
            Self::Settings => {
                "M2.5 4.5h6M12 4.5h1.5M2.5 11.5H4M7.5 11.5h6M10.2 2.8v3.4M5.8 9.8v3.4"
            }
            Self::Person => {
                "M8 2.5a2.5 2.5 0 1 0 0 5 2.5 2.5 0 1 0 0-5zM3 13.5c.5-2.5 2.4-3.7 5-3.7s4.5 1.2 5 3.7"
            }
            Self::Flag => "M4 14V2.5h8l-2 3 2 3H4",
            Self::Scale => "M2 6v6M14 6v6M2 9h12M6 7.5v3M10 7.5v3",
            Self::More => "M3 8h.5M7.75 8h.5M12.5 8h.5",
            Self::Plus => "M8 3v10M3 8h10",
            Self::Check => "M3 8.5l3.5 3.5L13 4.5",
            Self::Bell => {
                "M3 11.5h10c-1-1-1.3-2-1.3-5a3.7 3.7 0 0 0-7.4 0c0 3-.3 4-1.3 5zM6.8 13.8h2.4"
            }
            Self::Rise => "M8 13V3M4 7l4-4 4 4",
            Self::Fall => "M8 3v10M4 9l4 4 4-4",
            Self::Close => "M4 4l8 8M12 4l-8 8",
            Self::Save => "M8 2.5v8M5 7.5l3 3 3-3M3 13.5h10",
        }
    }
}
