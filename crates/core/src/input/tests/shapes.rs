//! Tests for the header of a table, and for objects that wrap their records.

use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;

use super::chunks::read_settled;
use crate::{Format, Limits, Mapping, Position, sample};

/// Returns the data of each event, then each refusal, then each notice.
fn read(mapping: &Mapping, input: impl AsRef<[u8]>) -> Vec<String> {
    let engine = read_settled(None, mapping, input.as_ref(), &[7], Limits::default());
    let data = engine.log().after(Position::START).map(|event| event.data.into_owned());
    let refusals = engine.intake().refusals.iter().map(|it| format!("{}: {}", it.line, it.reason));
    data.chain(refusals).chain(engine.notices().iter().map(ToString::to_string)).collect()
}

fn table(input: impl AsRef<[u8]>) -> Vec<String> {
    read(&Mapping::default(), input)
}

fn proposed(input: &str) -> Vec<String> {
    sample(Format::detect(input.as_bytes()), input.as_bytes(), 9)
}

#[test]
fn lines_above_the_header_are_left_out_and_told() {
    for above in [
        "Account;XX00\n\nBalance;1.140,25\n",
        "Account;XX00;\nHolder;Ann Lee;\nFrom;01.03.2026;\n;;\n",
        "Statement\nAccount;Holder\nXX00;Ann Lee\nBalance on 31.03.2026;1.140,25\n",
        "Account:;12345678\nPeriod:;2026-01-01;2026-01-31\n\n",
        "Account;Owner;Currency\nChecking;Ann Lee;USD\n\n",
        "Statement, March, 2026, final\n",
        "sep=;\n# exported\n",
    ] {
        let line = above.lines().count() + 1;
        assert_eq!(
            table(format!("{above}booked;payee;amount\n27.03.2026;Water;-48,00")),
            [
                r#"{"booked":"27.03.2026","payee":"Water","amount":-48.00}"#.into(),
                format!("/file, line {line}: the header is here; what stands above it is left out")
            ],
            "{above}"
        );
    }
}

#[test]
fn a_table_without_a_header_is_refused_as_a_whole() {
    for input in [
        "14.03.2026;Works;1201,00\n16.03.2026;Shop;-12,75\n",
        "14.03.2026;Works;1201,00",
        "2026-03-14,Works\n2026-03-16,Shop\n",
        "Works,$12.75\nShop,$4.00\n",
        "1,Ann,5\n2,Bo,7\n",
        "Alien,1979\nHeat,1995\n",
        "Account;XX00\n14.03.2026;Works;1201,00\n16.03.2026;Shop;-12,75\n",
    ] {
        let read = table(input);
        assert!(
            matches!(&read[..], [only] if only.contains("without a header")),
            "{input}: {read:?}"
        );
    }
}

#[test]
fn the_first_line_stays_the_header_if_the_rows_fit_it() {
    for (input, first) in [
        ("country,2025,2026\nPeru,7,8\n", r#"{"country":"Peru","2025":7,"2026":8}"#),
        ("sku,2026-01-01\na,7\n", r#"{"sku":"a","2026-01-01":7}"#),
        ("age,10,20,30\na,1,2,3\n", r#"{"age":"a","10":1,"20":2,"30":3}"#),
        (",total\n0,5\n1,7\n", r#"{"":0,"total":5}"#),
        (",0\na,5\nb,7\n", r#"{"":"a","0":5}"#),
        (",name\na,Ann\nb,Bo\n", r#"{"":"a","name":"Ann"}"#),
        ("a,b,\nx,y,z\np,q,r\n", r#"{"a":"x","b":"y","":"z"}"#),
        ("job,on\na,never\nb,never\nc,2026-01-02\n", r#"{"job":"a","on":"never"}"#),
        ("day,n\nISO,EUR\n2026-01-02,5\n", r#"{"day":"ISO","n":"EUR"}"#),
        ("a,b,\nx,y\nz,w\n", r#"{"a":"x","b":"y","":null}"#),
        ("a,b\nx,1\nsome,broken,row\ny,2\nz,3\nand,one,more\n", r#"{"a":"x","b":1}"#),
        ("a,b,c\nx,y,z\nx,y,z\nshort,row\nshort,row\nshort,row\n", r#"{"a":"x","b":"y","c":"z"}"#),
    ] {
        assert_eq!(table(input)[0], first, "{input}");
    }
}

#[test]
fn columns_with_one_name_can_all_be_read() {
    assert_eq!(
        table("km,km,km_2,km,,\n1,2,3,4,5,6\n")[..],
        [
            r#"{"km":1,"km_2_":2,"km_2":3,"km_3":4,"":5,"column_6":6}"#,
            "/file, line 1: more than one column is called `km`: the second one is read as `km_2_`",
        ]
    );
}

#[test]
fn other_bytes_than_utf8_are_refused_with_the_option_that_reads_them() {
    for (input, events, refusal) in [
        (&b"city,n\nRome,1\nK\xf6ln,2\n"[..], 1, "3: not UTF-8 at byte 1: if Excel"),
        (b"St\xe4dte,n\nRome,x\nOslo,y\n", 0, "1: not UTF-8 at byte 2: if Excel"),
        (
            b"a\0,\0b\0\n\x001\0,\x002\0\n\0",
            0,
            "1: not UTF-8: if the file is text, pass `--encoding utf-16le`",
        ),
    ] {
        let read = table(input);
        assert!(read.len() == events + 1 && read[events].starts_with(refusal), "{read:?}");
    }
}

#[test]
fn the_first_object_decides_whether_objects_wrap_their_records() {
    let by_customer = Mapping { subject: Some("customer".into()), ..Mapping::default() };
    let orders = [
        r#"{"total":25,"coupons":[]}"#,
        r#"{"customer":"ada","coupons":[]}"#,
        r#"{"total":7,"gifts":[{"customer":"ben"}]}"#,
    ];
    assert_eq!(read(&by_customer, orders.join("\n"))[..3], orders);
    assert_eq!(read(&by_customer, format!("[{}]", orders[2]))[0], orders[2]);

    let pages = "{\"rows\":[{\"customer\":\"ada\"},{\"gifts\":[{\"customer\":\"ben\"}]}]}\n\
                 {\"rows\":[],\"next\":null}\n{\"error\":\"too many requests\"}\n";
    assert_eq!(
        read(&by_customer, pages)[..4],
        [
            r#"{"customer":"ada"}"#,
            r#"{"gifts":[{"customer":"ben"}]}"#,
            "3: `rows`: expected a list of records, as in the first object, found none",
            "/file, line 1: the records are the elements of `rows`; what stands beside it is left out",
        ]
    );
}

#[test]
fn the_items_of_an_order_are_never_its_events() {
    let by_type = Mapping { event_type: Some("type".into()), ..Mapping::default() };
    let items = r#""items":[{"type":"book","at":"2026-01-03"},{"type":"pen","at":"2026-01-04"}]"#;
    let timed = format!(r#"{{"order":"o-1","placed_at":"2026-01-02","total":3,{items}}}"#);
    let untimed = r#"{"order":"o-1","total":3,"items":[{"type":"book"},{"type":"pen"}]}"#;
    for order in [&timed, untimed] {
        for input in [order.into(), format!("{order}\n{order}"), format!("[{order}]")] {
            assert_eq!(proposed(&input)[0], order, "{input}");
        }
    }
    assert_eq!(read(&by_type, &timed)[0], "1: no `type`, which is the event's type");
}

#[test]
fn an_export_may_say_when_it_was_made() {
    let rows = [r#"{"type":"A","at":"2026-01-03"}"#, r#"{"type":"B","at":"2026-01-04"}"#];
    let export = format!(r#"{{"exported_at":"2026-02-01","events":[{}]}}"#, rows.join(","));
    assert_eq!(proposed(&export), rows);
    assert_eq!(read(&Mapping::suggest(&rows).unwrap(), export)[..2], rows);
}

#[test]
fn the_list_that_fits_the_mapping_best_is_read_and_a_second_one_is_refused() {
    let mapping =
        Mapping { subject: Some("id".into()), time: Some("at".into()), ..Mapping::default() };
    let row = r#"{"id":1,"at":"2026-01-03"}"#;
    let export =
        format!(r#"{{"at":"2026-02-01","users":[{{"id":7}}],"booked":[{row}],"pending":[{row}]}}"#);
    assert_eq!(
        read(&mapping, format!("{{\"booked\":[]}}\n{export}"))[..2],
        [row, "2: `pending`: expected one list of records in a file, found a second one"]
    );
}

#[test]
fn a_row_with_the_total_is_refused() {
    let read = table("day,payee,amount\n2026-01-02,Total,5\n,Total:,5\nSumme,,5\n");
    let lines: Vec<_> = read.iter().filter(|it| it.contains("total")).map(|it| &it[..1]).collect();
    assert_eq!((read.len(), lines), (3, ["3", "4"].into()), "{read:?}");
}

#[test]
fn amounts_in_another_currency_than_those_of_the_file_before_stay_text() {
    let mut engine = crate::Engine::default();
    let mut earlier = None;
    for (name, input) in
        [("/a", "n,cost\n1,$1.50\n"), ("/b", "cost,n\n€2.50,2\n"), ("/c", "cost,n\n$3.50,3\n")]
    {
        let reader = crate::Reader::new(Format::Csv, &Mapping::default(), name, Limits::default());
        let mut reader = reader.unwrap().after_file(earlier.as_ref());
        engine.read(&mut reader, input.as_bytes());
        earlier = Some(reader);
    }
    let data: Vec<_> = engine.log().after(Position::START).map(|event| event.data).collect();
    assert_eq!(
        data,
        [r#"{"n":1,"cost":1.50}"#, r#"{"cost":"€2.50","n":2}"#, r#"{"cost":3.50,"n":3}"#]
    );
}
