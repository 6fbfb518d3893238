//! Records as different writers produce them, with repeats and damage.

use everview_core::{Mapping, Rng};

type Members = Vec<(String, String)>;

/// Where records have their envelope.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Envelope {
    CloudEvents,
    /// In an object `meta`, without a source.
    Nested,
    /// Beside the data, without an id.
    Flat,
}

pub(super) struct Generator {
    rng: Rng,
    envelope: Envelope,
    /// The chances in 100 of shuffled keys, of an unusual value, and of a repeated or broken line.
    shuffling: u64,
    oddness: u64,
    damage: u64,
    has_data_keys: bool,
    /// The text after a key, and that between members.
    spacing: (&'static str, &'static str),
    count: u64,
    lines: Vec<Vec<u8>>,
}

const ODD_VALUES: &[&str] = &[
    "null",
    "true",
    "false",
    "0",
    "-0",
    "-7",
    "1.0",
    "2.50",
    "1e3",
    "1e999",
    "268435455",
    "268435456",
    "-268435457",
    "99999999",
    "123456789012345678",
    "12345678901234567890",
    "\"\"",
    "\"12\"",
    "\"null\"",
    "[]",
    "[1, {\"a\":[2]}]",
    "{}",
    "{\"city\":1}",
    "\"a\\\"b\"",
    "\"\\/shop\"",
    "\"M\\u00fcller\"",
    "\"Müller 😀\"",
    "\"sixteen letters!\"",
    "\"seventeen letters\"",
    "\"2026-01-02T03:04:05.678Z\"",
    "\"2026-01-02T03:04:05Z\"",
    "\"2026-02-30T03:04:05.678Z\"",
    "\"2026-12-31T23:59:60.000Z\"",
    "\"1969-12-31T23:59:59.999Z\"",
    "\"2026-01-02 03:04:05+01:00\"",
    "1767225600000",
    "\"0189ABCD-EF01-7345-A789-FEDCBA987654\"",
    "\"0189abcd-ef01-7345-a789-fedcba987654\"",
];

impl Generator {
    pub(super) fn new(seed: u64) -> Self {
        let mut rng = Rng::new(!seed);
        Self {
            envelope: pick(
                &mut rng,
                &[Envelope::CloudEvents, Envelope::CloudEvents, Envelope::Nested, Envelope::Flat],
            ),
            shuffling: pick(&mut rng, &[0, 0, 10, 100]),
            oddness: pick(&mut rng, &[0, 1, 5, 20]),
            damage: pick(&mut rng, &[0, 2, 20]),
            has_data_keys: rng.below(3) == 0,
            spacing: pick(&mut rng, &[(":", ","), (":", ","), (": ", ", "), (" :\t", " ,")]),
            count: 0,
            lines: Vec::new(),
            rng,
        }
    }

    pub(super) fn mapping(&self) -> Mapping {
        let field = |path: &str| Some(path.to_owned());
        match self.envelope {
            Envelope::CloudEvents => Mapping::cloud_events(),
            Envelope::Nested => Mapping {
                id: field("meta.id"),
                event_type: field("meta.type"),
                subject: field("meta.subject"),
                time: field("meta.time"),
                data: field("data"),
                ..Mapping::default()
            },
            Envelope::Flat => Mapping {
                source: field("source"),
                event_type: field("type"),
                subject: field("subject"),
                time: field("time"),
                ..Mapping::default()
            },
        }
    }

    pub(super) fn input(&mut self, records: usize) -> Vec<u8> {
        let mut input = Vec::new();
        for _ in 0..records {
            let mut line = self.record().into_bytes();
            if self.happens(self.damage) && !input.is_empty() {
                self.damage(&mut line);
            }
            input.extend(&line);
            input.extend(
                if self.happens(self.oddness) {
                    pick(&mut self.rng, &["\r\n", " \n", "\n\n"])
                } else {
                    "\n"
                }
                .bytes(),
            );
            self.lines.push(line);
        }
        input
    }

    fn happens(&mut self, percent: u64) -> bool {
        self.rng.below(100) < percent
    }

    fn damage(&mut self, line: &mut Vec<u8>) {
        let at = usize::try_from(self.rng.below(line.len() as u64)).unwrap();
        match self.rng.below(6) {
            0 => line.truncate(at),
            1 => line[at] = pick(&mut self.rng, b"\"\\{}[],:0 x\x00\x1f\xe4"),
            2 => drop(line.remove(at)),
            _ => line.clone_from(
                &self.lines[usize::try_from(self.rng.below(self.lines.len() as u64)).unwrap()],
            ),
        }
    }

    fn record(&mut self) -> String {
        self.count += 1;
        let number = self.count;
        let id = match self.rng.below(4) {
            0 => self.rng.below(number * 20).to_string(),
            1 => format!("\"{}\"", self.rng.below(number * 20)),
            2 => format!("\"event-{number}\""),
            _ => format!("\"{:08x}-7c3b-4f00-9abc-{:012x}\"", self.rng.below(1 << 32), number),
        };
        let seconds = if self.happens(self.oddness) { self.rng.below(2_000_000) } else { number };
        let time = everview_core::Timestamp::from_millis(
            (1_767_225_600_000 + seconds * 1_001).cast_signed(),
        );
        let event_type =
            pick(&mut self.rng, &["\"Opened\"", "\"Paid\"", "\"Paid\"", "\"Closed\"", "7"]);
        let mut envelope = self.members([
            ("id", id),
            ("source", format!("\"/shop{}\"", number % 3)),
            ("type", event_type.into()),
            ("subject", format!("\"s{}\"", number * 7_919 % 97)),
            ("time", format!("\"{time}\"")),
            ("sequence", format!("\"{}\"", number / 3)),
        ]);
        let data = self.data();
        match self.envelope {
            Envelope::CloudEvents => {
                envelope.insert(0, ("specversion".into(), "\"1.0\"".into()));
                let data = self.object(data);
                envelope.extend(self.members([("data", data)]));
            }
            Envelope::Nested => {
                let parts = [("meta", self.object(envelope)), ("data", self.object(data))];
                envelope = self.members(parts);
            }
            Envelope::Flat => envelope.extend(data),
        }
        self.object(envelope)
    }

    fn data(&mut self) -> Members {
        let city = [("city", format!("\"c{}\"", self.rng.below(5)))];
        let place = self.members(city);
        let key = format!("k{}", if self.has_data_keys { self.rng.below(self.count) } else { 1 });
        let all = [
            ("name", format!("\"{}\"", "name ".repeat(pick(&mut self.rng, &[1, 1, 2, 5, 60])))),
            ("cents", self.rng.below(10_000).to_string()),
            ("count", self.rng.below(4).to_string()),
            ("price", format!("{}.{}", self.rng.below(20), self.rng.below(100))),
            ("final", (self.rng.below(2) == 0).to_string()),
            ("place", self.object(place)),
            ("tags", format!("[\"t{}\",\"t1\"]", self.rng.below(9))),
            ("counts", self.object(vec![(key, "1".into())])),
        ];
        let mut members = self.members(all);
        members.retain(|_| self.rng.below(5) != 0);
        members
    }

    /// Returns these members, of which some are left out, repeated, escaped or have another value.
    fn members<const N: usize>(&mut self, usual: [(&str, String); N]) -> Members {
        let mut members = Vec::new();
        for (name, value) in usual {
            let odd = pick(&mut self.rng, ODD_VALUES).to_owned();
            match self.happens(self.oddness).then(|| self.rng.below(10)) {
                None => members.push((name.into(), value)),
                Some(0) => {}
                Some(1) => members.extend([(name.into(), odd), (name.into(), value)]),
                Some(2) => {
                    members.push((format!("\\u{:04x}{}", name.as_bytes()[0], &name[1..]), value));
                }
                Some(_) => members.push((name.into(), odd)),
            }
        }
        members
    }

    fn object(&mut self, mut members: Members) -> String {
        if self.happens(self.shuffling) {
            members.sort_by_cached_key(|_| self.rng.below(1_000));
        }
        let (colon, comma) = self.spacing;
        let members: Vec<_> =
            members.iter().map(|(name, value)| format!("\"{name}\"{colon}{value}")).collect();
        format!("{{{}}}", members.join(comma))
    }
}

fn pick<T: Copy>(rng: &mut Rng, all: &[T]) -> T {
    all[usize::try_from(rng.below(all.len() as u64)).unwrap()]
}
