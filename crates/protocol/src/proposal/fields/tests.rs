use everview_core::{Engine, Format, Limits, Mapping, Reader};

use super::fields;

#[test]
fn fields_are_listed_with_examples_and_how_often_they_are_there() {
    let lines = (0..100).map(|number| {
        let region = ["north", "south"][number % 2];
        let note = if number < 10 { r#","note":"late""# } else { "" };
        format!(
            r#"{{"specversion":"1.0","id":"{number}","source":"/s","type":"Paid","data":{{"order":{{"price":{number}}},"odd name":"{region}","tags":["x"]{note}}}}}"#
        ) + "\n"
    });
    let mut engine = Engine::default();
    let mut reader =
        Reader::new(Format::Ndjson, &Mapping::cloud_events(), "/t", Limits::default()).unwrap();
    engine.read(&mut reader, lines.collect::<String>().as_bytes());
    engine.finish(&mut reader);
    let found = fields(engine.log());
    let [paid] = &found[..] else { panic!("{found:?}") };
    assert_eq!((paid.event_type.as_str(), paid.count), ("Paid", 100));
    let paths: Vec<&str> = paid.fields.iter().map(|field| field.path.as_str()).collect();
    assert_eq!(paths, ["data.order.price", "data.\"odd name\"", "data.note"]);
    let [price, region, note] = &paid.fields[..] else { panic!("{paid:?}") };
    assert!(price.is_number && price.different == 100 && price.spread.len() == 20);
    assert_eq!(
        (region.is_number, &region.examples[..]),
        (false, &["north".into(), "south".into()][..])
    );
    assert_eq!((note.present, note.sampled), (10, 100));
}
