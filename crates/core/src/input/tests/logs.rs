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
