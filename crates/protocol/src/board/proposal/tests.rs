use everview_core::orders::{OrderStream, VIEWS};
use everview_core::{Engine, Epoch, Format, Log, Mapping, NewEvent, Reader, Timestamp, sample};
use serde_json::{Value, json};

use crate::board::{
    BoardRange, BoardSpec, Divisor, Kind, Outline, TileAnswer, TileContent, TileQuestion,
    TileReader, TileSpec, Unit,
};
use crate::inquiry::chart::chart;
use crate::proposal::{propose, propose_table};
use crate::session::ChartQuery;
use everview_sync::definitions::{self, ANY_STREAM};

/// Returns a table with a date before each row.
fn dated(header: &str, row: impl Fn(i64) -> String) -> String {
    let rows =
        (0..60).map(|day| format!("{},{}", Timestamp::from_millis(day * 86_400_000), row(day)));
    format!("when,{header}\n{}\n", rows.collect::<Vec<_>>().join("\n"))
}

/// Opens a table with all that is proposed for it, and then reads `later` rows.
fn opened(table: &str, later: &str, views: fn(&Log) -> String) -> Engine {
    let format = Format::detect(table.as_bytes());
    let mapping =
        Mapping::suggest(&sample(format, table.as_bytes(), usize::MAX)).unwrap_or_default();
    let mut engine = Engine::default();
    let mut reader = Reader::new(format, &mapping, "/in", engine.limits()).unwrap();
    engine.read(&mut reader, table.as_bytes());
    engine.define(&definitions::parse(&views(engine.log())).unwrap()).unwrap();
    engine.read(&mut reader, later.as_bytes());
    engine
}

/// Returns a line for each tile of the proposed board. None may fail or leave out events.
fn first_screen(engine: &mut Engine) -> Vec<String> {
    let BoardSpec { tiles, period, .. } = Outline::of(engine, false, None).proposed;
    let range = BoardRange { period, ..BoardRange::default() };
    let question = TileQuestion::Read { tiles: tiles.clone(), range };
    let TileAnswer::Reading(reading) =
        TileReader::default().answer(engine, &question, &mut || false)
    else {
        panic!("expected a reading")
    };
    let name = |tile: &TileSpec| match tile.measure.per {
        _ if tile.kind == Kind::Table => tile.measure.view.clone(),
        _ if !tile.title.is_empty() => tile.title.clone(),
        Divisor::One => tile.measure.name(),
        _ => format!("average {}", tile.measure.name()),
    };
    let lines = tiles.iter().zip(reading.tiles).map(|(tile, shown)| {
        assert!(!shown.caveats.concat().contains("refused"), "{shown:?}");
        match (shown.content, tile.split_by()) {
            (TileContent::Problem(problem), _) => panic!("{tile:?}: {problem}"),
            (TileContent::Number { line, .. }, _) => {
                format!("{} = {}", name(tile), line.figure.value.unwrap_or(f64::NAN))
            }
            (_, Some(by)) => format!("{:?} {} by {by}", tile.kind, name(tile)),
            (_, None) => format!("{:?} {}", tile.kind, name(tile)),
        }
    });
    lines.collect()
}

#[test]
fn invoices_lead_with_quantity_times_price() {
    let row = |day| {
        format!("{},{},2.5,{}", 536_365 + day / 2, 1 + day % 3, if day < 9 { "" } else { "Malta" })
    };
    let mut engine = opened(&dated("InvoiceNo,Quantity,UnitPrice,Country", row), "", propose_table);
    assert_eq!(
        first_screen(&mut engine),
        [
            "revenue = 300",
            "Lines revenue by country",
            "records = 60",
            "Streams started = 30",
            "Bars revenue by country",
            "Bars revenue by invoice_no",
            "Table records"
        ]
    );
}

#[test]
fn only_a_plain_amount_of_nearly_all_rows_takes_the_place_of_the_count() {
    let lead = |name: &str, row: fn(i64) -> String| {
        first_screen(&mut opened(&dated(name, row), "", propose_table)).remove(0)
    };
    let small = |day| format!("{}", 1 + day % 3);
    for name in ["price", "tax_rate", "unit_cost", "max_fare", "size", "bytes", "größe", "SalesID"]
    {
        assert_eq!(lead(name, small), "records = 60", "{name}");
    }
    assert_eq!(lead("Total Price", small), "total_price = 120");
    assert_eq!(lead("sales", |_| "\"$1,000.50\"".into()), "sales = 60030");
    assert_eq!(lead("amount", |day| ["+3", "-1"][usize::from(day % 2 == 0)].into()), "amount = 60");
    assert_eq!(lead("amount", |day| ["5", ""][usize::from(day % 2 == 0)].into()), "records = 60");
    assert_eq!(lead("total", |day| format!("{day}")), "records = 60");
    let by_country =
        |day| format!("{},{}", ["a", "b"][usize::from(day % 2 == 0)], day + day % 2 * 100);
    assert_eq!(lead("country,total", by_country), "records = 60");
}

fn in_two_currencies(day: i64) -> String {
    if day % 2 == 0 {
        format!("JPY,{}", 100 * (1 + day % 3))
    } else {
        format!("usd,{}", 1 + day % 3)
    }
}

#[test]
fn amounts_in_several_currencies_are_totalled_apart() {
    for (views, name) in PROPOSALS {
        for header in ["currency,revenue", "in,revenue"] {
            let screen = first_screen(&mut opened(&dated(header, in_two_currencies), "", views));
            let numbers: Vec<_> = screen.iter().filter(|line| line.contains(" = ")).collect();
            let count = format!("{name} = 60");
            assert_eq!(numbers, [&count, "revenue_in_JPY = 6000", "revenue_in_USD = 60"]);
            assert_eq!(screen.iter().filter(|it| it.contains("revenue")).count(), 2, "{screen:?}");
        }
        let weights = |day| format!("{},{}", ["kg", "lb"][usize::from(day % 2 == 0)], 1 + day % 3);
        let screen = first_screen(&mut opened(&dated("of,amount", weights), "", views));
        assert!(screen.contains(&"amount_in_kg = 60".into()), "{screen:?}");
    }
}

#[test]
fn a_rare_currency_that_comes_later_stays_out_of_the_total() {
    let table = dated("currency,amount", |day| format!("USD,{}", 1 + day % 3));
    let later = "1970-03-05,USD,0\n".repeat(6_000) + "1970-03-05,JPY,5000\n";
    for (views, _) in PROPOSALS {
        assert!(first_screen(&mut opened(&table, "", views))[0].ends_with(" = 120"));
        let screen = first_screen(&mut opened(&table, &later, views));
        assert!(!screen.concat().contains("5120"), "{screen:?}");
    }
}

#[test]
fn a_users_view_is_totalled_only_if_it_has_one_currency() {
    let screen = |sql: &str| {
        let mut engine = opened(&dated("currency,paid", in_two_currencies), "", propose_table);
        let views = format!(
            "[views.sales]\nkey = 'position'\non.'*'.set = {{ c = 'data.currency', n = 'data.paid' }}\n\
             [views.sums]\nsql = \"SELECT {sql}\""
        );
        engine.define(&definitions::parse(&views).unwrap()).unwrap();
        let query = ChartQuery { view: "sums".into(), column: None };
        format!("{:?} {:?}", first_screen(&mut engine), chart(&engine, &query).map(|it| it.column))
    };
    let grouped = screen("c, SUM(n) AS takings FROM sales GROUP BY c");
    assert!(!grouped.contains("takings"), "{grouped}");
    assert!(!screen("SUM(n) AS takings FROM sales").contains("6060"));
    assert!(screen("SUM(n) AS takings FROM sales WHERE c = 'JPY'").contains(" = 6000"));
}

#[test]
fn cents_have_a_currency_only_if_their_name_says_so() {
    let units = ["total_cents", "total_eur_cents", "cents_usd"].map(Unit::of_column);
    assert_eq!(units, [Unit::Cents, Unit::EuroCents, Unit::DollarCents]);
}

/// Returns an engine with the views that are proposed for 300 events in 50 streams, and one of the audit.
fn logged(data: fn(usize) -> Value, views: fn(&Log) -> String) -> Engine {
    let mut engine = Engine::default();
    for (at, hour) in (0..=300).zip(0..) {
        let is_audit = at == 300;
        let event = NewEvent {
            id: at.to_string(),
            source: "/in".into(),
            event_type: if is_audit {
                "everview.KeyAdded"
            } else {
                ["Opened", "Paid", "Paid"][at % 3]
            }
            .into(),
            subject: if is_audit { "$audit".into() } else { format!("case-{}", at % 50) },
            time: Some(Timestamp::from_millis(hour * 3_600_000)),
            data: data(at).to_string(),
            attributes: Vec::new(),
        };
        engine.append(Epoch::new(1), &event).unwrap();
    }
    engine.define(&definitions::parse(&views(engine.log())).unwrap()).unwrap();
    engine
}

type Proposal = fn(&Log) -> String;

/// Both ways to propose views, each with the name of its count.
const PROPOSALS: [(Proposal, &str); 2] =
    [(propose_table, "records"), (|log| propose(log, 1), "events")];

#[test]
fn a_log_is_counted_over_time_by_type_and_by_groups_without_its_audit() {
    let data = |at: usize| {
        let level = ["info", "warn"][at % 2];
        json!({ "pid": 4_000 + at * 7 % 300, "size": at * 31 % 977, "level": level })
    };
    for (views, name) in PROPOSALS {
        let screen = first_screen(&mut logged(data, views));
        let expected = [
            format!("{name} = 300"),
            format!("Lines {name} by type"),
            format!("Bars {name} by type"),
            "Streams started = 50".into(),
            format!("Bars {name} by level"),
        ];
        assert_eq!(screen[..5], expected);
    }
}

#[test]
fn what_a_stream_adds_up_or_repeats_is_not_summed() {
    for (views, name) in PROPOSALS {
        let lead = |data| first_screen(&mut logged(data, views)).remove(0);
        let running = |at: usize| json!({ "total_amount": (at / 50 + 1) * (1 + at % 50 * 7 % 11) });
        assert_eq!(lead(running), format!("{name} = 300"));
        assert_eq!(lead(|at| json!({ "amount": at % 50 * 7 % 11 })), format!("{name} = 300"));
        assert_eq!(lead(|at| json!({ "total": at / 50, "fee": at % 3 })), "fee = 300");
    }
}

#[test]
fn the_views_of_an_alert_change_no_proposal() {
    let alert = "[views.alert_events_above]\nsql = 'SELECT COUNT(*) AS alert_value FROM streams'";
    for (views, _) in PROPOSALS {
        let mut engine = logged(|_| json!({}), views);
        let before = first_screen(&mut engine);
        engine.define(&definitions::parse(&(views(engine.log()) + alert)).unwrap()).unwrap();
        assert_eq!(first_screen(&mut engine), before);
    }
}

#[test]
fn proposed_views_take_empty_and_odd_cells_that_come_later() {
    let table =
        dated("fare,payment", |day| format!("10,{}", if day < 20 { "cash" } else { "card" }));
    let later = "1970-03-05,7,\n,1,cash\n1970-03-05,#DIV/0!,cash\n1970-03-05,,cash\n";
    for views in [propose_table, |log: &Log| propose(log, 1)] {
        let screen = first_screen(&mut opened(&table, later, views));
        assert_eq!(screen[0], "fare = 608");
        assert!(screen.contains(&"Bars fare by payment".into()), "{screen:?}");
        assert!(
            !screen.iter().any(|it| it.contains("streams") || it.contains("type")),
            "{screen:?}"
        );
    }
}

#[test]
fn a_count_of_some_rows_is_not_named_like_that_of_all() {
    let shop = |views: &str| {
        let mut engine = Engine::default();
        engine.define(&definitions::parse(views).unwrap()).unwrap();
        for event in OrderStream::new(5).events().take(3_000) {
            engine.append(Epoch::new(1), &event).unwrap();
        }
        engine
    };
    let screen = first_screen(&mut shop(VIEWS));
    assert!(screen[3].starts_with("Paid or shipped orders = "), "{screen:?}");

    let long = "[views.long]\nsql = 'SELECT last_type, COUNT(*) AS streams FROM streams WHERE events > 3 GROUP BY 1'";
    let mut engine = shop(&format!("{long}\n{ANY_STREAM}"));
    let screen = first_screen(&mut engine);
    let counts: Vec<_> = screen.iter().filter(|line| line.starts_with("streams = ")).collect();
    assert_eq!(counts, [&format!("streams = {}", engine.log().streams().count())]);
}
