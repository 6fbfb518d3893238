//! Library loans, with a stream for each copy of a book. The code is like that of programs that
//! were written for the first release.

use std::fmt;

use everview_core::command::{Decider, Fields, Message, MessageError, ObjectWriter};
use everview_core::json::Json;
use everview_core::typed::{TableView, ViewRow};
use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, PartialEq)]
pub(super) enum LoanCommand {
    Acquire { title: String },
    Borrow { member: String, due: String },
    Return { today: String },
}

impl Message for LoanCommand {
    const TYPES: &'static [&'static str] = &["Acquire", "Borrow", "Return"];

    fn type_name(&self) -> &'static str {
        match self {
            Self::Acquire { .. } => "Acquire",
            Self::Borrow { .. } => "Borrow",
            Self::Return { .. } => "Return",
        }
    }

    fn data(&self) -> String {
        match self {
            Self::Acquire { title } => ObjectWriter::new().text("title", title).finish(),
            Self::Borrow { member, due } => {
                ObjectWriter::new().text("member", member).text("due", due).finish()
            }
            Self::Return { today } => ObjectWriter::new().text("today", today).finish(),
        }
    }

    fn read(type_name: &str, data: Json<'_>) -> Result<Self, MessageError> {
        let fields = Fields::of(data);
        Ok(match type_name {
            "Acquire" => Self::Acquire { title: fields.text("title")?.into_owned() },
            "Borrow" => Self::Borrow {
                member: fields.text("member")?.into_owned(),
                due: fields.text("due")?.into_owned(),
            },
            "Return" => Self::Return { today: fields.text("today")?.into_owned() },
            other => return Err(MessageError::unknown_type(other)),
        })
    }
}

#[derive(Debug, Clone, PartialEq)]
pub(super) enum LoanEvent {
    Acquired { title: String },
    Borrowed { member: String, due: String },
    Returned { late: bool, member: String },
}

impl Message for LoanEvent {
    const TYPES: &'static [&'static str] = &["Acquired", "Borrowed", "Returned"];

    fn type_name(&self) -> &'static str {
        match self {
            Self::Acquired { .. } => "Acquired",
            Self::Borrowed { .. } => "Borrowed",
            Self::Returned { .. } => "Returned",
        }
    }

    fn data(&self) -> String {
        match self {
            Self::Acquired { title } => ObjectWriter::new().text("title", title).finish(),
            Self::Borrowed { member, due } => {
                ObjectWriter::new().text("member", member).text("due", due).finish()
            }
            Self::Returned { late, member } => ObjectWriter::new()
                .integer("late", i64::from(*late))
                .text("member", member)
                .finish(),
        }
    }

    fn read(type_name: &str, data: Json<'_>) -> Result<Self, MessageError> {
        let fields = Fields::of(data);
        Ok(match type_name {
            "Acquired" => Self::Acquired { title: fields.text("title")?.into_owned() },
            "Borrowed" => Self::Borrowed {
                member: fields.text("member")?.into_owned(),
                due: fields.text("due")?.into_owned(),
            },
            "Returned" => Self::Returned {
                late: fields.integer("late")? != 0,
                member: fields.text("member")?.into_owned(),
            },
            other => return Err(MessageError::unknown_type(other)),
        })
    }
}

#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Loans;

#[derive(Debug, Default)]
pub(super) struct Lending {
    known: bool,
    lent: Option<(String, String)>,
}

#[derive(Debug, Clone, PartialEq)]
pub(super) enum No {
    Unknown,
    Lent { to: String },
    NotLent,
}

impl fmt::Display for No {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Unknown => write!(f, "there is no such copy"),
            Self::Lent { to } => write!(f, "it is lent to {to}"),
            Self::NotLent => write!(f, "it is not lent"),
        }
    }
}

impl Decider for Loans {
    type State = Lending;
    type Event = LoanEvent;
    type Command = LoanCommand;
    type Rejection = No;
    const SOURCE: &'static str = "/library";

    fn evolve(&self, state: &mut Lending, event: &LoanEvent) {
        match event {
            LoanEvent::Acquired { .. } => state.known = true,
            LoanEvent::Borrowed { member, due } => state.lent = Some((member.clone(), due.clone())),
            LoanEvent::Returned { .. } => state.lent = None,
        }
    }

    fn decide(&self, state: &Lending, command: LoanCommand) -> Result<Vec<LoanEvent>, No> {
        match (command, &state.lent) {
            (LoanCommand::Acquire { .. }, _) if state.known => Ok(vec![]),
            (LoanCommand::Acquire { title }, _) => Ok(vec![LoanEvent::Acquired { title }]),
            _ if !state.known => Err(No::Unknown),
            (LoanCommand::Borrow { .. }, Some((to, _))) => Err(No::Lent { to: to.clone() }),
            (LoanCommand::Borrow { member, due }, None) => {
                Ok(vec![LoanEvent::Borrowed { member, due }])
            }
            (LoanCommand::Return { .. }, None) => Err(No::NotLent),
            (LoanCommand::Return { today }, Some((member, due))) => {
                Ok(vec![LoanEvent::Returned { late: today > *due, member: member.clone() }])
            }
        }
    }
}

/// The number of books that a member has, and of those returned late.
#[derive(Default, Serialize, Deserialize)]
#[expect(clippy::struct_field_names, reason = "the stored view has this column")]
pub(super) struct Member {
    member: String,
    on_loan: i64,
    late: i64,
}

impl ViewRow for Member {
    const VIEW: &'static str = "members";
    const KEY: &'static [&'static str] = &["member"];
    type Key = (String,);

    fn row_key(&self) -> Self::Key {
        (self.member.clone(),)
    }

    fn set_row_key(&mut self, key: Self::Key) {
        (self.member,) = key;
    }
}

pub(super) fn members() -> TableView<Member> {
    TableView::<Member>::new(|rows, event: LoanEvent, _| match event {
        LoanEvent::Acquired { .. } => Ok(()),
        LoanEvent::Borrowed { member, .. } => rows.update(&member, |row| row.on_loan += 1),
        LoanEvent::Returned { member, late } => rows.update(&member, |row| {
            row.on_loan -= 1;
            row.late += i64::from(late);
        }),
    })
}
