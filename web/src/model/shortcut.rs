//! The keys and their actions.

#[cfg(test)]
mod tests;

/// The action of a key, which works everywhere on the page.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ShortcutAction {
    /// Starts playing, or pauses.
    TogglePlaying,
    /// Goes one event forward.
    StepForward,
    /// Goes one event back.
    StepBack,
    /// Goes to the start.
    ToStart,
    /// Goes to the head; a second time follows it.
    ToEnd,
    /// Follows the head.
    Follow,
    /// Plays faster.
    Faster,
    /// Plays slower.
    Slower,
    /// Shows a smaller part of the log on the time bar.
    ZoomIn,
    /// Shows a larger part of the log on the time bar.
    ZoomOut,
    /// Shows the whole log on the time bar.
    Fit,
    /// Shows an earlier part on the time bar.
    PanBack,
    /// Shows a later part on the time bar.
    PanForward,
    /// Chooses the next axis for the time bar.
    NextAxis,
    /// Shows times in UTC or in local time.
    NextZone,
    /// Turns repeated playing between the marks on or off.
    ToggleLoop,
    /// Sets mark A at the playhead.
    MarkA,
    /// Sets mark B at the playhead.
    MarkB,
    /// Shows what differs between the marks, or the rows again.
    ToggleDiff,
    /// Goes to the next marker.
    NextMarker,
    /// Goes to the previous marker.
    PreviousMarker,
    /// Goes to the next change of the view, or of the chosen row.
    NextChange,
    /// Goes to the previous change.
    PreviousChange,
    /// Goes a second of recorded time forward.
    SecondForward,
    /// Goes a second of recorded time back.
    SecondBack,
    /// Sets a bookmark at the playhead.
    Bookmark,
    /// Begins a breakpoint from the chosen cell.
    Breakpoint,
    /// Explains the value of the chosen cell.
    Why,
    /// Moves the focus to the filter of the page.
    ToFilter,
    /// Closes the drawer.
    Close,
    /// Shows the help for the keys.
    Help,
}

/// The place of the focus when a key is pressed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Focus {
    /// On nothing that uses keys.
    Page,
    /// On a list, which uses the arrow keys.
    Grid,
    /// On a button, a link or a checkbox, which the space bar presses.
    Control,
    /// In a text field, which uses every key.
    Text,
}

/// All keys with their actions and descriptions.
pub(crate) const KEYS: [(&str, ShortcutAction, &str); 35] = [
    (" ", ShortcutAction::TogglePlaying, "play or pause"),
    ("ArrowRight", ShortcutAction::StepForward, "next event that the filter lets through"),
    (".", ShortcutAction::StepForward, "next event, also inside a list"),
    ("ArrowLeft", ShortcutAction::StepBack, "previous event that the filter lets through"),
    (",", ShortcutAction::StepBack, "previous event, also inside a list"),
    ("Shift+ArrowRight", ShortcutAction::SecondForward, "forward by a second of recorded time"),
    ("Shift+ArrowLeft", ShortcutAction::SecondBack, "back by a second of recorded time"),
    (
        "n",
        ShortcutAction::NextChange,
        "next change of the view, or of the row that is chosen in it",
    ),
    ("N", ShortcutAction::PreviousChange, "previous change of the view, or of the row"),
    (
        "]",
        ShortcutAction::NextMarker,
        "next marker: bookmark, breakpoint, A or B, fault, refused event",
    ),
    ("[", ShortcutAction::PreviousMarker, "previous marker"),
    ("Home", ShortcutAction::ToStart, "before the first event"),
    ("End", ShortcutAction::ToEnd, "last event; again to follow new events"),
    ("f", ShortcutAction::Follow, "follow the latest event (live)"),
    (">", ShortcutAction::Faster, "play faster"),
    ("<", ShortcutAction::Slower, "play slower"),
    ("+", ShortcutAction::ZoomIn, "zoom in on the time bar"),
    ("=", ShortcutAction::ZoomIn, "the same"),
    ("-", ShortcutAction::ZoomOut, "zoom out on the time bar"),
    ("0", ShortcutAction::Fit, "show the whole log on the time bar"),
    ("{", ShortcutAction::PanBack, "show an earlier part of the log on the time bar"),
    ("}", ShortcutAction::PanForward, "show a later part of the log on the time bar"),
    ("m", ShortcutAction::NextAxis, "switch the time bar between positions, clock and gaps"),
    ("z", ShortcutAction::NextZone, "show times in UTC, or in local time"),
    ("a", ShortcutAction::MarkA, "set mark A at the playhead; there again, remove it"),
    ("A", ShortcutAction::MarkB, "set mark B at the playhead; there again, remove it"),
    ("l", ShortcutAction::ToggleLoop, "repeat from A to B, or play on"),
    (
        "d",
        ShortcutAction::ToggleDiff,
        "in a view, show what differs between A and B or the playhead",
    ),
    ("w", ShortcutAction::Why, "why the chosen cell has its value"),
    ("b", ShortcutAction::Bookmark, "set a bookmark at the playhead; there again, remove it"),
    (
        "B",
        ShortcutAction::Breakpoint,
        "in a view, write a breakpoint, beginning with the chosen cell",
    ),
    ("/", ShortcutAction::ToFilter, "go to the filter of the page"),
    ("Escape", ShortcutAction::Close, "close the dialog or drawer"),
    ("?", ShortcutAction::Help, "show these keys"),
    ("F", ShortcutAction::Follow, "follow the latest event (live)"),
];

/// Returns the action of a key for the place of the focus.
pub(crate) fn action(key: &str, focus: Focus) -> Option<ShortcutAction> {
    let (_, action, _) = KEYS.iter().find(|(known, ..)| *known == key)?;
    let is_left_to_focus = match focus {
        Focus::Page => false,
        Focus::Grid => {
            matches!(key, "Home" | "End" | " ")
                || key.ends_with("ArrowLeft")
                || key.ends_with("ArrowRight")
        }
        Focus::Control => key == " ",
        Focus::Text => key != "Escape",
    };
    (!is_left_to_focus).then_some(*action)
}
