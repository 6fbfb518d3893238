//! A badge that shows a state by a shape, a fill and a word, never by colour alone.

use everview_protocol::session::RegionsState;
use leptos::prelude::*;

use crate::reactive::part;

/// The meaning of a state to the user.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Tone {
    /// Healthy, committed.
    Ok,
    /// Leads, is chosen.
    Info,
    /// Lags, is suspected, waits.
    Warn,
    /// Is down, has failed.
    Crit,
    /// Stands by.
    Idle,
}

impl Tone {
    /// Returns the tone for regions, all of which should take writes.
    pub(crate) fn of_regions(regions: &RegionsState) -> Self {
        match regions.accepting() {
            0 => Self::Crit,
            up if up == regions.regions.len() => Self::Ok,
            _ => Self::Warn,
        }
    }

    /// Returns the classes of an element with its shape.
    pub(crate) const fn class(self) -> &'static str {
        match self {
            Self::Ok => "badge badge-ok",
            Self::Info => "badge badge-info",
            Self::Warn => "badge badge-warn",
            Self::Crit => "badge badge-crit",
            Self::Idle => "badge badge-idle",
        }
    }

    /// Draws the shape of its own: a disc, a star, a triangle, an octagon or a ring.
    pub(crate) fn sign(self) -> AnyView {
        let shape = match self {
            Self::Ok => "M8 1a7 7 0 1 0 0 14A7 7 0 1 0 8 1z",
            Self::Info => "M8 1l2 4.7 5 .4-3.8 3.3 1.2 5L8 11.7l-4.4 2.7 1.2-5L1 6.1l5-.4z",
            Self::Warn => "M8 1.2L15.3 14.4H.7z",
            Self::Crit => "M5 1h6l4 4v6l-4 4H5l-4-4V5z",
            Self::Idle => "M8 2.5a5.5 5.5 0 1 0 0 11 5.5 5.5 0 1 0 0-11z",
        };
        let line = match self {
            Self::Ok => "M5 8.3l2.1 2.1L11 6.2",
            Self::Warn => "M8 6v3.6M8 12v.1",
            Self::Crit => "M5.8 5.8l4.4 4.4M10.2 5.8l-4.4 4.4",
            Self::Info | Self::Idle => "",
        };
        view! {
            <svg class="badge-sign" viewBox="0 0 16 16" aria-hidden="true">
                <path class="badge-ring" d=shape />
                <path class="badge-line" d=line />
            </svg>
        }
        .into_any()
    }
}

/// A shape and a word.
#[component]
pub(crate) fn Badge(
    /// The tone, which decides the shape and its colour.
    #[prop(into)]
    tone: Signal<Tone>,
    #[prop(into)] word: Signal<String>,
) -> impl IntoView {
    let shown = Memo::new(move |_| tone.get());
    view! {
        <span class=move || shown.get().class()>
            {part(move || shown.get().sign())}
            <span class="badge-word">{word}</span>
        </span>
    }
}
