//! Tests for access logs, times in two columns, and what a guess must not lose.

use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;

use super::read;
use super::tables::{opened, suggested};
use crate::{Engine, Format, Mapping, Position, Reader};

fn times(engine: &Engine) -> Vec<String> {
    let events = engine.log().after(Position::START);
    events
        .map(|event| event.time.map_or("-".into(), |time| time.to_string()[..19].into()))
        .collect()
}

fn notices(engine: &Engine) -> Vec<String> {
    engine.notices().iter().map(ToString::to_string).collect()
}

fn with_time(field: &str, input: &str) -> Engine {
    let mapping = Mapping { time: Some(field.into()), ..Mapping::default() };
    let mut engine = Engine::default();
    let format = Format::detect(input.as_bytes());
    let mut reader = Reader::new(format, &mapping, "/in", engine.limits()).unwrap();
    engine.read(&mut reader, input.as_bytes());
    engine.finish(&mut reader);
    engine
}

#[test]
fn each_request_of_an_access_log_is_an_event() {
    const AT: &str = "02/Mar/2026:10:05:01 +0100";
    let log = format!(
        r#"::1 - ada [{AT}] "GET /a?b=1 HTTP/1.1" 200 511
192.0.2.1 - - [{AT}] "POST /b c HTTP/2.0" 304 - "-" "A \"B\" (c, d)" 0.003
restarting
a.example:443 192.0.2.2 - - [{AT}] "\x16\x03" 400 0 "http://b.example/" "cut
"#
    );
    let mapping = Mapping::of_access_log(log.as_bytes()).unwrap();
    let at = format!(r#""time":"{AT}""#);
    let third = log.find("restarting").unwrap();
    assert_eq!(
        read(Format::detect(log.as_bytes()), &mapping, &log),
        [
            format!(
                r#"/file 1 GET ::1 {{"method":"GET","path":"/a","query":"b=1","protocol":"HTTP/1.1","status":200,"bytes":511,{at},"client":"::1","user":"ada"}}"#
            ),
            format!(
                r#"/file 2 POST 192.0.2.1 {{"method":"POST","path":"/b c","query":null,"protocol":"HTTP/2.0","status":304,"bytes":null,{at},"client":"192.0.2.1","user":null,"referer":null,"user_agent":"A \"B\" (c, d)","extra":"0.003"}}"#
            ),
            format!(
                r#"/file 4 - 192.0.2.2 {{"method":"-","path":"\\x16\\x03","query":null,"protocol":null,"status":400,"bytes":0,{at},"client":"192.0.2.2","user":null,"referer":"http://b.example/","host":"a.example:443","extra":"\"cut"}}"#
            ),
            format!(
                r#"line 3 byte {third}: expected a line of an access log, as in `client - user [time] "request" 200 511`"#
            ),
        ]
    );
    assert_eq!(times(&with_time("time", &log)), ["2026-03-02T09:05:01"; 3]);
}

#[test]
fn a_time_is_joined_from_two_columns_and_stored() {
    let clock = |minute: u32| format!("{:02}:{:02}:30", minute / 60, minute % 60);
    let row = |minute| format!("13/02/2026,{}\n", clock(minute));
    let line = |minute| format!("{{\"date\":\"13/02/2026\",\"time\":\"{}\"}}\n", clock(minute));
    let expected: Vec<String> = (0..300).map(|it| format!("2026-02-13T{}", clock(it))).collect();
    let lines: String = (0..300).map(line).collect();
    let wrapped = format!("{{\"rows\":[{}]}}\n", lines.trim_end().replace('\n', ","));
    let rows: String = (0..300).map(row).collect();
    for input in [format!("date,time\n{rows}"), lines, wrapped] {
        let engine = opened(&input, 1_000);
        assert_eq!(times(&engine), expected);
        let mut again = Engine::default();
        again.read_stored(&engine.log().store(Position::START)).unwrap();
        assert_eq!(times(&again), expected);
    }
}

#[test]
fn a_joined_time_may_lack_a_part_but_not_a_whole_column() {
    let table = "d,t\n2026-03-02T00:00:00.000,9:15\n2026-03-03,\n,10:00\n";
    let engine = with_time("d+t", table);
    assert_eq!(times(&engine), ["2026-03-02T09:15:00", "2026-03-03T00:00:00", "-"]);
    assert_eq!(notices(&engine), [""; 0]);
    assert_eq!(
        notices(&with_time("d+x", table)),
        ["/in: no record has `x`, which is to be the event's time"]
    );
    let named = with_time("d+t", "d,d+t\n2026-03-02,2026-04-01\n");
    assert_eq!(
        (times(&named), notices(&named)),
        (["2026-04-01T00:00:00".into()].into(), [].into())
    );
}

#[test]
fn the_order_of_dates_with_unusual_separators_is_detected_or_asked_for() {
    let engine = with_time("at", "at,n\n081109 203615,1\n081110 000037,1\n");
    assert_eq!(times(&engine), ["2008-11-09T20:36:15", "2008-11-10T00:00:37"]);
    for (rows, reason) in [
        ("01_02_2026,1", "--time-format"),
        ("2026-03-02-05:00,1", "found `2026-03-02-05:00`"),
        ("2026-03-02 09:15:00,1\n2026-03-02 09:5:00,1", "found `2026-03-02 09:5:00`"),
    ] {
        let engine = with_time("at", &format!("at,n\n{rows}\n"));
        assert!(engine.intake().refusals[0].reason.to_string().contains(reason), "{rows}");
    }
}

#[test]
fn a_late_point_that_may_separate_thousands_gives_a_notice() {
    let late = |first: &str, last: &str| {
        let input = format!("a;n\n{}{last}\n", format!("{first}\n").repeat(20_000));
        notices(&opened(&input, 1 << 16))
    };
    for (first, value) in [("x;20", "1.500"), ("x;20", "1,500"), ("xy;", "1.500")] {
        let [notice] = &late(first, &format!("x;{value}"))[..] else { panic!("{first} {value}") };
        assert!(notice.starts_with(&format!("/in, line 20002: `{value}` in `n`")), "{notice}");
    }
    assert_eq!([late("x;20", "x;1.5"), late("0,5;20", "1;1.500")], [[""; 0]; 2]);
}

#[test]
fn the_suggested_data_leaves_out_no_field() {
    let data = |more: &str| {
        suggested(&format!(r#"{{"id":"1","type":"Push",{more}"payload":{{"size":1}}}}"#)).data
    };
    assert_eq!(data("").as_deref(), Some("payload"));
    assert_eq!([data(r#""repo":{"name":"a/b"},"#), data(r#""public":true,"#)], [None, None]);
}

fn records(input: &str) -> Vec<String> {
    crate::sample(Format::detect(input.as_bytes()), input.as_bytes(), 9)
}

fn refusals(engine: &Engine) -> String {
    engine.intake().refusals.iter().map(|it| it.reason.to_string()).collect()
}

#[test]
fn nginx_has_any_name_of_a_user_and_escapes_bytes() {
    let line = r#"::1 - j\xC3\xBC, [ops] [02/Mar/2026:10:05:01 +0000] "VERSION-CONTROL /a HTTP/1.1" 200 2 "-" "\x22a\x5Cb""#;
    let record = records(line).concat();
    for part in [
        r#""method":"VERSION-CONTROL""#,
        r#""client":"::1","user":"jü, [ops]""#,
        r#""user_agent":"\"a\\b""#,
    ] {
        assert!(record.contains(part), "{record}");
    }
}

#[test]
fn the_client_is_the_first_of_a_list_of_addresses() {
    let line = r#"203.0.113.7, 2001:db8::1,10.0.0.2 - lee, ann [02/Mar/2026:10:05:01 +0000] "GET / HTTP/1.1" 200 2"#;
    let expected = r#""client":"203.0.113.7","user":"lee, ann","proxies":"2001:db8::1,10.0.0.2"}"#;
    assert!(records(line).concat().ends_with(expected), "{:?}", records(line));
}

#[test]
fn all_that_kafka_prints_before_a_message_becomes_fields() {
    for (before, fields) in [
        ("CreateTime:17\tOffset:4\to-1\t", r#""timestamp":17,"kafka_offset":4,"key":"o-1","#),
        ("LogAppendTime:17\t", r#""timestamp":17,"#),
        (
            "NO_TIMESTAMP\tPartition:0\ttrace:7\tnull\t",
            r#""partition":0,"headers":"trace:7","key":null,"#,
        ),
        ("o-1\t", r#""key":"o-1","#),
        ("{\"id\":1}\t", r#""key":"{\"id\":1}","#),
        ("2026-01-01T10:00:00Z\t", ""),
        ("10:00\tINFO\t", ""),
    ] {
        assert_eq!(
            records(&format!("{before}{{\"offset\":1}}\n")),
            [format!("{{{fields}\"offset\":1}}")]
        );
    }
}

#[test]
fn a_record_with_a_list_is_no_page() {
    let coupons = "{\"total\":25,\"coupons\":[]}\n{\"total\":7,\"coupons\":[]}\n";
    let order = r#"{"placed_at":"2026-01-02T10:00:00Z","items":[{"id":"i-1","type":"book"}]}"#;
    for input in [coupons, order] {
        assert_eq!(records(input), input.lines().collect::<Vec<_>>());
    }
}

#[test]
fn the_header_is_as_wide_as_the_rows_and_is_no_row_itself() {
    let statement =
        "Account;XX00\n\nBalance;1.140,25\nbooked;payee;amount\n27.03.2026;Water;-48,00\n";
    assert_eq!(records(statement), [r#"{"booked":"27.03.2026","payee":"Water","amount":-48.00}"#]);

    let bare = with_time("at", "14.03.2026;Works;1201,00\n16.03.2026;Shop;-12,75\n");
    assert!(times(&bare).is_empty() && refusals(&bare).contains("without a header"));
}

#[test]
fn a_time_that_may_be_of_another_zone_or_epoch_is_refused() {
    let read = |time: &str| with_time("at", &format!("{{\"at\":{time}}}\n"));
    assert!(refusals(&read("\"Mon Mar 02 10:05:01 CST 2026\"")).contains("China"));
    for (time, form) in [
        ("639080139010000000", "ticks of .NET"),
        ("134168907010000000", "file time of Windows"),
        ("13416890701000000", "Chrome"),
        ("\"2569-03-02T10:05:01Z\"", "Thai"),
        ("\"13/03/2569\"", "Thai"),
        ("25690113", "Thai"),
        ("13416890701", "after 2200"),
    ] {
        assert!(refusals(&read(time)).contains(form), "{time}");
    }
    let late = format!(
        "{}{{\"at\":\"2569-03-02T10:05:01Z\"}}\n",
        "{\"at\":\"2026-03-02T10:05:01Z\"}\n".repeat(99)
    );
    assert!(refusals(&with_time("at", &late)).contains("Thai"));
    assert_eq!(times(&read("\"2026-03-02 10:05:01 +0800 CST\"")), ["2026-03-02T02:05:01"]);
    assert_eq!(times(&read("\"Mon, 02 Mar 2026 10:05:01 CST\"")), ["2026-03-02T16:05:01"]);
}
