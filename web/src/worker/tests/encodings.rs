//! Files that are not UTF-8.

use everview_core::Position;
use everview_protocol::session::EncodingQuestion;

use crate::worker::opening::{FileOpener, OpenedLog, OpeningStep};
use crate::worker::workspace::Workspace;

/// Reads a table in chunks of a size. Returns it with the questions about its encoding, which `label` answers.
fn read(
    bytes: &[u8],
    size: usize,
    label: &str,
    workspace: Workspace,
) -> (OpenedLog, Vec<EncodingQuestion>) {
    let mut opening = FileOpener::new("a.csv".into(), None, None, 0.0);
    opening.use_workspace(workspace);
    let mut chunks = bytes.chunks(size);
    let mut asked = Vec::new();
    loop {
        match opening.step(None).unwrap() {
            OpeningStep::Again => {}
            OpeningStep::Hungry => match chunks.next() {
                Some(chunk) => opening.feed(chunk),
                None => opening.end(),
            },
            OpeningStep::AsksEncoding(question) => {
                asked.push(question);
                opening.choose_encoding(label.into());
            }
            OpeningStep::Asks(question) => drop(opening.confirm(&question.guess, None).unwrap()),
            OpeningStep::Unreadable(_, problem) => panic!("{problem}"),
            OpeningStep::Done => return (opening.finish().unwrap(), asked),
        }
    }
}

fn last_city(opened: &OpenedLog) -> String {
    let event = opened.engine.log().after(Position::START).last().unwrap();
    event.data.split('"').nth(3).unwrap().into()
}

#[test]
fn the_first_line_that_is_not_utf8_is_shown_in_each_encoding_and_the_choice_is_remembered() {
    for (rows, size) in [(1, 1), (1, 99), (4_200, 1 << 16)] {
        let early = format!("{},1\n", "Rome".repeat(250)).repeat(rows);
        let bytes = [b"city,n\n", early.as_bytes(), b"\xa3\xf3d\x9f,2"].concat();
        let (opened, asked) = read(&bytes, size, "windows-1250", Workspace::default());
        let [question] = &asked[..] else { panic!("{asked:?}") };
        let previews: Vec<_> = question.choices.iter().map(|it| it.preview.as_str()).collect();
        assert_eq!((question.line, &previews[..2]), (rows as u64 + 2, &["£ódŸ,2", "Łódź,2"][..]));
        assert_eq!(last_city(&opened), "Łódź");

        let (newer, asked) = read(&bytes, size, "", opened.workspace.clone());
        assert_eq!((last_city(&newer), asked), ("Łódź".into(), Vec::new()));
        let (plain, _) = read("city,n\nKöln,1\n".as_bytes(), size, "", opened.workspace);
        assert_eq!(last_city(&plain), "Köln");
    }
}

#[test]
fn utf16_is_asked_about_only_without_its_mark() {
    for (mark, questions) in [("\u{feff}", 0), ("", 1)] {
        let text = format!("{mark}city,n\r\nŁódź,1\r\n");
        let bytes: Vec<u8> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
        for size in [1, 3, 99] {
            let (opened, asked) = read(&bytes, size, "utf-16le", Workspace::default());
            assert_eq!((last_city(&opened), asked.len()), ("Łódź".into(), questions));
        }
    }
}
