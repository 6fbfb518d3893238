//! Courses and students with the rules and the test cases that the example of disintegrate has, to compare
//! their lengths.

use everview::prelude::*;

use CourseCommand::{Close, Offer, Retitle};
use CourseEvent::{Closed, Offered, Retitled};
use StudentCommand::{Enrol, Join, Leave};
use StudentEvent::{Enrolled, Joined, Left};

const MAX_COURSES: usize = 2;

#[derive(Debug, Serialize, Deserialize, Rejection, thiserror::Error)]
enum Refusal {
    #[error("it exists already")]
    Exists,
    #[error("it does not exist")]
    Unknown,
    #[error("it needs a name")]
    Nameless,
    #[error("the course is closed")]
    IsClosed,
    #[error("the course is full")]
    Full,
    #[error("the student is in the course")]
    Attending,
    #[error("the student is not in the course")]
    NotAttending,
    #[error("the student has {MAX_COURSES} courses")]
    Busy,
}

#[derive(Serialize, Deserialize, Message)]
enum CourseCommand {
    Offer { title: String, seats: u32 },
    Retitle { title: String },
    Close,
}

#[derive(Serialize, Deserialize, Message)]
enum CourseEvent {
    Offered { title: String, seats: u32 },
    Retitled { title: String },
    Closed,
}

#[derive(Default, Serialize, Deserialize, ViewRow)]
#[view(name = "courses")]
struct Course {
    #[key]
    id: String,
    free_seats: u32,
    is_closed: bool,
}

impl Aggregate for Course {
    type Event = CourseEvent;
    type Command = CourseCommand;

    fn evolve(&mut self, event: CourseEvent) {
        match event {
            Offered { seats, .. } => self.free_seats = seats,
            Closed => self.is_closed = true,
            Retitled { .. } => {}
        }
    }

    fn decide(&self, command: CourseCommand, context: &Context<'_>) -> Decided<CourseEvent> {
        let event = match (command, 0 < context.version()) {
            (Offer { .. }, true) => Err(Refusal::Exists),
            (Retitle { .. } | Close, false) => Err(Refusal::Unknown),
            (Offer { title, .. } | Retitle { title }, _) if title.is_empty() => {
                Err(Refusal::Nameless)
            }
            (Offer { title, seats }, _) => Ok(Offered { title, seats }),
            (Retitle { title }, _) => Ok(Retitled { title }),
            (Close, _) if self.is_closed => Err(Refusal::IsClosed),
            (Close, _) => Ok(Closed),
        };
        Ok(vec![event?])
    }
}

#[derive(Serialize, Deserialize, Message)]
enum StudentCommand {
    Enrol { name: String },
    Join { course: String },
    Leave { course: String },
}

#[derive(Serialize, Deserialize, Message)]
enum StudentEvent {
    Enrolled { name: String },
    Joined { course: String },
    Left { course: String },
}

#[derive(Default)]
struct Student {
    is_enrolled: bool,
    courses: Vec<String>,
}

impl Aggregate for Student {
    type Event = StudentEvent;
    type Command = StudentCommand;

    fn evolve(&mut self, event: StudentEvent) {
        match event {
            Enrolled { .. } => self.is_enrolled = true,
            Joined { course } => self.courses.push(course),
            Left { course } => self.courses.retain(|it| *it != course),
        }
    }

    fn decide(&self, command: StudentCommand, context: &Context<'_>) -> Decided<StudentEvent> {
        let event = match command {
            Enrol { .. } if self.is_enrolled => Err(Refusal::Exists),
            Enrol { name } if name.is_empty() => Err(Refusal::Nameless),
            Enrol { name } => Ok(Enrolled { name }),
            Join { .. } if !self.is_enrolled => Err(Refusal::Unknown),
            Join { course } => match context.find(&course).ok_or(Refusal::Unknown)? {
                Course { is_closed: true, .. } => Err(Refusal::IsClosed),
                Course { free_seats: 0, .. } => Err(Refusal::Full),
                _ if self.courses.contains(&course) => Err(Refusal::Attending),
                _ if MAX_COURSES <= self.courses.len() => Err(Refusal::Busy),
                _ => Ok(Joined { course }),
            },
            Leave { course } if self.courses.contains(&course) => Ok(Left { course }),
            Leave { .. } => Err(Refusal::NotAttending),
        };
        Ok(vec![event?])
    }
}

fn domain() -> Domain {
    let courses = TableView::<Course>::new(|rows, event, context| {
        rows.update(context.stream, |course| course.evolve(event))
    });
    let courses = courses.and(|rows, event, _| match event {
        Joined { course } => rows.update(course, |course| course.free_seats -= 1),
        Left { course } => rows.update(course, |course| course.free_seats += 1),
        Enrolled { .. } => Ok(()),
    });
    Domain::new().register(Course::decider()).register(Student::decider()).table(courses)
}

#[cfg(test)]
mod tests {
    use everview::testkit::Scenario;

    use super::*;

    fn empty() -> Scenario {
        Scenario::new(domain())
    }

    /// Offers three courses with two seats each, and goes on with `art`.
    fn offered() -> Scenario {
        ["law", "music", "art"].into_iter().fold(empty(), |school, id| {
            school.stream(id).given([Offered { title: id.into(), seats: 2 }])
        })
    }

    fn student(school: Scenario, name: &str, courses: &[&str]) -> Scenario {
        let joined = courses.iter().map(|&course| Joined { course: course.into() });
        school.stream(name).given([Enrolled { name: name.into() }]).given(joined)
    }

    fn offer(title: &str) -> CourseCommand {
        Offer { title: title.into(), seats: 2 }
    }

    fn join() -> StudentCommand {
        Join { course: "art".into() }
    }

    #[test]
    fn a_course_is_offered() {
        empty().when(offer("art")).then([Offered { title: "art".into(), seats: 2 }]);
    }

    #[test]
    fn a_course_is_offered_once() {
        offered().when(offer("art")).then_rejected(Refusal::Exists);
    }

    #[test]
    fn a_course_needs_a_title() {
        empty().when(offer("")).then_rejected(Refusal::Nameless);
    }

    #[test]
    fn a_course_gets_another_title() {
        offered().when(Retitle { title: "ink".into() }).then([Retitled { title: "ink".into() }]);
    }

    #[test]
    fn an_unknown_course_gets_no_title() {
        empty().when(Retitle { title: "ink".into() }).then_rejected(Refusal::Unknown);
    }

    #[test]
    fn a_course_keeps_a_title() {
        offered().when(Retitle { title: String::new() }).then_rejected(Refusal::Nameless);
    }

    #[test]
    fn a_course_is_closed() {
        offered().when(Close).then([Closed]);
    }

    #[test]
    fn an_unknown_course_is_not_closed() {
        empty().when(Close).then_rejected(Refusal::Unknown);
    }

    #[test]
    fn a_course_is_closed_once() {
        offered().given([Closed]).when(Close).then_rejected(Refusal::IsClosed);
    }

    #[test]
    fn a_student_enrols() {
        empty().when(Enrol { name: "ann".into() }).then([Enrolled { name: "ann".into() }]);
    }

    #[test]
    fn a_student_enrols_once() {
        student(empty(), "ann", &[])
            .when(Enrol { name: "ann".into() })
            .then_rejected(Refusal::Exists);
    }

    #[test]
    fn a_student_joins() {
        student(offered(), "ann", &[]).when(join()).then([Joined { course: "art".into() }]);
    }

    #[test]
    fn a_stranger_does_not_join() {
        offered().stream("ann").when(join()).then_rejected(Refusal::Unknown);
    }

    #[test]
    fn nobody_joins_a_closed_course() {
        student(offered().given([Closed]), "ann", &[])
            .when(join())
            .then_rejected(Refusal::IsClosed);
    }

    #[test]
    fn nobody_joins_a_full_course() {
        let full = student(student(offered(), "bo", &["art"]), "cy", &["art"]);
        student(full, "ann", &[]).when(join()).then_rejected(Refusal::Full);
    }

    #[test]
    fn a_student_joins_once() {
        student(offered(), "ann", &["art"]).when(join()).then_rejected(Refusal::Attending);
    }

    #[test]
    fn a_student_joins_no_third_course() {
        student(offered(), "ann", &["law", "music"]).when(join()).then_rejected(Refusal::Busy);
    }

    #[test]
    fn a_student_leaves() {
        student(offered(), "ann", &["art"])
            .when(Leave { course: "art".into() })
            .then([Left { course: "art".into() }]);
    }

    #[test]
    fn only_those_who_attend_leave() {
        empty().when(Leave { course: "art".into() }).then_rejected(Refusal::NotAttending);
    }
}
