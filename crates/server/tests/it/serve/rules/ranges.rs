//! A long range is scanned outside the writer, and its command is decided on the latest rows.

use std::thread;

use serde_json::json;

use super::super::event;
use super::Node;

/// No index narrows the overlaps. The bound `made` differs for each time of a command.
const BOOKINGS: &str = "export default {
  views: { bookings: { key: 'item', each: 'data.hours', indexes: [['room', 'starts']],
    on: { Booked: { set: { room: \"'hall'\", starts: 'item', ends: 'item + 1', made: 'time' } } } } },
  deciders: [{ source: '/app', initial: () => 0, evolve: () => 0, decide: {
    Book: (_, { hour }, { rows, time }) => {
      const range = { eq: { room: 'hall' }, lt: { starts: hour + 1 }, gt: { ends: hour }, limit: 1 };
      rows('bookings', { ...range, gt: { made: time, ends: hour } });
      return rows('bookings', range).length > 0 ? { rejected: 'taken' } : [{ type: 'Booked', data: { hours: [hour] } }];
    },
  } }] };";

#[test]
fn of_commands_that_race_through_a_long_range_one_gets_each_hour() {
    let node = Node::with_app(BOOKINGS);
    for first in [0, 10_000, 20_000] {
        let data = json!({ "hours": (first..first + 10_000).collect::<Vec<_>>() }).to_string();
        assert_eq!(node.post("/events", &event(&first.to_string(), "Booked", &data)).0, 201);
    }

    let book = |number: u32| {
        let body = json!({ "hour": 90_000 + number % 3 }).to_string();
        let (_, response) = node.post(&format!("/commands/Book?stream=b-{number}"), &body);
        response["outcome"].as_str().unwrap_or_else(|| panic!("{response}")) == "accepted"
    };
    let accepted = thread::scope(|scope| {
        let commands: Vec<_> = (0..12).map(|number| scope.spawn(move || book(number))).collect();
        commands.into_iter().map(|it| usize::from(it.join().unwrap())).sum::<usize>()
    });

    assert_eq!(accepted, 3);
    assert_eq!(node.command("Book", r#"{"hour":29999}"#).1["reason"], "taken");
}
