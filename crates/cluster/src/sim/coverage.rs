//! The states that a swarm of runs must reach.
//!
//! A generator of faults that never gets a cluster into trouble proves nothing. So each state that
//! the rules exist for has a name, and a swarm that does not reach all of them fails.

use core::fmt;

macro_rules! states {
    ($($(#[doc = $doc:literal])+ $name:ident = $shown:literal,)+) => {
        /// A state that a run may reach, and that a swarm of runs must.
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
        pub enum Sometimes {
            $($(#[doc = $doc])+ $name,)+
        }

        impl Sometimes {
            /// All states.
            pub const ALL: [Self; [$($shown),+].len()] = [$(Self::$name),+];

            /// Returns a short description.
            pub const fn name(self) -> &'static str {
                match self {
                    $(Self::$name => $shown,)+
                }
            }
        }
    };
}

states! {
    /// Two nodes believe that they lead.
    TwoLeaders = "two nodes believe that they lead",
    /// Two nodes have held the lease and want to lead.
    TwoCandidates = "two candidates at once",
    /// A node refused a message of a deposed one.
    WriteFenced = "a deposed leader's write is refused",
    /// A leader noticed that its lease was about to expire.
    LeaseLost = "a leader loses its lease",
    /// A leader heard of a later one.
    Deposed = "a leader hears of a later one",
    /// A leader or candidate could not reach a quorum.
    NoQuorum = "a leader reaches no quorum",
    /// A leader was frozen, and deposed when it woke up.
    WokeDeposed = "a leader wakes up deposed",
    /// A candidate fetched missing events from another node.
    CaughtUp = "a candidate catches up from another node",
    /// A candidate removed the tail of its own log.
    CandidateRewound = "a candidate rewinds",
    /// A standby removed a tail that its leader lacked.
    StandbyRewound = "a standby rewinds",
    /// Events that a lost leader had not acknowledged were committed by the next one.
    TailAdopted = "a dead leader's unacknowledged tail is committed",
    /// A term ended without an event.
    EmptyTerm = "a term without an event",
    /// A log went through five terms.
    FiveTerms = "a log of five terms",
    /// There was no leader for longer than a lease.
    Leaderless = "nobody leads for longer than a lease",
    /// A running node was suspected.
    WronglySuspected = "a node is suspected and heard again",
    /// A leader handed over to the node it was told.
    HandedOver = "a leader hands over",
    /// A lease was granted to another node while its holder still relied on it.
    LeaseOverlaps = "a lease that its holder counts on is another's",
    /// A loss of power removed events that had not been synced.
    UnsyncedLost = "unsynced events are lost",
    /// A loss of power removed a promise that had not been synced.
    PromiseLost = "an unsynced promise is lost",
    /// The torn end of a log was cut off.
    TornTailCut = "a torn tail is cut",
    /// A crash brought back events that had been removed from a log.
    RewindUndone = "a crash undoes a rewind",
    /// A leader was suspected because its disk had stalled.
    SyncHeldUp = "a stalled disk silences a leader",
    /// A zone or region was without power, and the others went on.
    ZoneGone = "a zone is gone and the cluster serves",
    /// No node was running.
    NobodyRuns = "no node runs",
    /// A machine was destroyed, and the others went on.
    NodeGone = "a node is destroyed and the cluster serves",
    /// A repeated command got the same outcome as the first time.
    RetryAnswered = "a retry is answered as the first time",
    /// A leader stopped before it knew the outcome of a command.
    OutcomeUnknown = "a command's outcome is unknown at first",
    /// A command was rejected.
    Rejected = "a command is rejected",
    /// A command was decided by another node than the one it was first sent to.
    DecidedElsewhere = "a command is decided by the next leader",
    /// A client was sent to another node.
    SentElsewhere = "a client is sent to another node",
    /// A client waited at a node that did not lead until there was a leader.
    ClientHeld = "a client waits for a leader to be found",
    /// A client got an event without the one before it.
    ClientGap = "a client notices a gap",
    /// A client got an event that it already had.
    ClientRepeat = "a client is given an event twice",
    /// A client removed events that were not in the leader's log.
    ClientRewound = "a client rewinds",
    /// A client removed events of more than one term.
    ClientRewoundFar = "a client rewinds over two terms or more",
    /// A client lacked events that are no longer sent, and started from a snapshot.
    ClientStarted = "a client starts from a snapshot",
    /// A client refused a snapshot.
    SnapshotRefused = "a snapshot is refused",
    /// A client got a message of a leader with a lower epoch than one it knew.
    ClientHeardOld = "a client hears a leader of a lower epoch",
    /// An asynchronous promotion lost acknowledged events.
    AcknowledgedLost = "an asynchronous promotion loses what was acknowledged",
    /// Two regions wrote to the same data concurrently, and a rule decided.
    ConflictDecided = "a rule decides between two regions",
    /// Two regions wrote to the same data concurrently, and a person has to decide.
    ConflictOpen = "a conflict is left to a person",
    /// An overruled change was made again.
    Restored = "what was overruled is restored",
    /// A late change was inserted before others that had been folded.
    MergedLate = "a region folds its log again from a late change",
    /// Regions that were cut off for over a second both took writes, and exchanged them.
    Rejoined = "regions that were parted learn what both did",
    /// A change arrived before one of its causes.
    HeldBack = "a change waits for its cause",
    /// A region lost changes of others in a crash, and got them again.
    LearnedAgain = "a region is sent again what a crash took",
    /// Two servers decided on one stream at once; the second was refused and decided again.
    AppendRefused = "a server's append is refused and decided again",
    /// A server decided in another term than the leader's.
    AppendOfOtherTerm = "an append decided in another term is refused",
    /// A command went to two servers, and the second found its events in the log.
    DoneOnce = "a command sent to two servers is done once",
    /// A server gave up a command that took too long.
    GivenUp = "a server gives a command up",
    /// A server answered after the balancer had turned to another one.
    AnswerDropped = "a server's late answer is dropped",
    /// The balancer ejected a server that failed too often.
    ServerEjected = "a server is ejected",
    /// Health checks found a server unwell.
    ServerUnwell = "health checks find a server gone",
    /// A drained server finished its last command.
    ServerDrained = "a server is drained",
    /// A server was down, and commands were still decided.
    ServerGone = "a server is gone and the others serve",
    /// A command was refused because the servers were too busy.
    Shed = "a command is shed",
    /// A client got the outcome of a command from a leader that had been replaced.
    LateReply = "a reply of a replaced leader arrives",
}

impl fmt::Display for Sometimes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}

/// The set of states that were reached.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Coverage(u64);

impl Coverage {
    /// Adds a state.
    pub const fn reach(&mut self, state: Sometimes) {
        self.0 |= 1 << state as u64;
    }

    pub(super) const fn reach_if(&mut self, is_so: bool, state: Sometimes) {
        if is_so {
            self.reach(state);
        }
    }

    /// Returns true if the state was reached.
    pub const fn has(self, state: Sometimes) -> bool {
        self.0 >> state as u64 & 1 == 1
    }

    /// Returns the states that either set has.
    pub const fn and(self, other: Self) -> Self {
        Self(self.0 | other.0)
    }

    /// Returns the number of states reached.
    pub const fn count(self) -> u32 {
        self.0.count_ones()
    }

    /// Returns the states that were not reached.
    pub fn missing(self) -> impl Iterator<Item = Sometimes> {
        Sometimes::ALL.into_iter().filter(move |state| !self.has(*state))
    }
}
