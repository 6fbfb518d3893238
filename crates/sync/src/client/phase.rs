//! The phases of a client, and what moves it from one to the next.

/// The phase of a client.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Phase {
    /// It asks what there is at its URL.
    Probing,
    /// It passes on the messages of another server.
    Listening,
    /// It asks the given nodes for their cluster.
    Finding,
    /// It asks the node that answered first for its definitions and its position.
    Reading,
    /// It receives the events up to that position.
    Loading,
    /// It receives events as they happen, from whichever node answers.
    Following,
    /// It receives all events again.
    Reloading,
    /// It has ended for good.
    Closed,
}

/// The meaning of an input, which may end a client's phase.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Signal {
    /// The URL has server-sent events, and nothing shows that they are a node's.
    Stream,
    /// The URL has a page, or the header or the first message of a node's events.
    Node,
    /// The response is 204, which says that no more events come.
    NoContent,
    /// A node has answered all that it was asked.
    Answer,
    /// The events have arrived that the node had.
    CaughtUp,
    /// The views differ from the node's, with the same definitions.
    Difference,
    /// A request has failed in a way that may pass.
    Loss,
    /// The server refuses, or was tried for too long.
    Refusal,
    /// The program ends the client.
    Close,
}

/// Each phase with the signals that end it, and the phase that follows. Other signals leave it.
pub const TRANSITIONS: &[(Phase, &[(Signal, Phase)])] = {
    use Phase::{Closed, Finding, Following, Listening, Loading, Probing, Reading, Reloading};
    use Signal::{Answer, CaughtUp, Close, Difference, Loss, NoContent, Node, Refusal, Stream};
    &[
        (
            Probing,
            &[
                (Stream, Listening),
                (Node, Finding),
                (NoContent, Closed),
                (Refusal, Closed),
                (Close, Closed),
            ],
        ),
        (Listening, &[(Node, Finding), (NoContent, Closed), (Refusal, Closed), (Close, Closed)]),
        (Finding, &[(Answer, Reading), (Refusal, Closed), (Close, Closed)]),
        (Reading, &[(Answer, Loading), (Loss, Finding), (Refusal, Closed), (Close, Closed)]),
        (Loading, &[(CaughtUp, Following), (Refusal, Closed), (Close, Closed)]),
        (Following, &[(Difference, Reloading), (Close, Closed)]),
        (Reloading, &[(CaughtUp, Following), (Close, Closed)]),
        (Closed, &[]),
    ]
};

impl Phase {
    /// Returns the phase after a signal.
    pub fn after(self, signal: Signal) -> Self {
        let row = TRANSITIONS.iter().find(|(phase, _)| *phase == self);
        let next = row.and_then(|(_, row)| row.iter().find(|(known, _)| *known == signal));
        next.map_or(self, |(_, next)| *next)
    }
}
