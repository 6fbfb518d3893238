use everview_core::orders::{OrderStream, VIEWS};
use everview_core::{Engine, Epoch, Format, Log, Mapping, Reader, Timestamp, sample};

use crate::board::{
    BoardRange, BoardSpec, Divisor, Kind, Outline, TileAnswer, TileContent, TileQuestion,
    TileReader, TileSpec,
};
use crate::definitions::{self, ANY_STREAM};
use crate::proposal::{propose, propose_table};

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
    let BoardSpec { tiles, period, .. } = Outline::of(engine, false, None).proposed.into();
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
            "quantity = 120",
            "Bars revenue by country",
            "Bars revenue by invoice_no",
            "Table records"
        ]
    );
}

#[test]
fn only_amounts_are_totalled() {
    let lead = |name: &str, row: fn(i64) -> String| {
        first_screen(&mut opened(&dated(name, row), "", propose_table)).remove(0)
    };
    let small = |day| format!("{}", 1 + day % 3);
    for name in ["price", "tax_rate", "unit_cost", "temp", "cost_per_click", "wind", "größe"] {
        assert_eq!(lead(name, small), format!("average {name} = 2"));
    }
    for name in ["SalesID", "payment_type", "order", "year", "latitude", "zip"] {
        assert_eq!(lead(name, small), "records = 60", "{name}");
    }
    assert_eq!(lead("Total Price", small), "total_price = 120");
    assert_eq!(lead("sales", |_| "\"$1,000.50\"".into()), "sales = 60030");
    assert_eq!(lead("amount", |day| if day == 0 { "+100" } else { "-1" }.into()), "amount = 41");
    assert_eq!(lead("built", |day| format!("{}", 1990 + day % 7)), "records = 60");
    assert_eq!(lead("ticket", |day| format!("{day}")), "records = 60");
    assert_eq!(lead("cases", |day| format!("{day}")), "average cumulative_cases = 29.5");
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
