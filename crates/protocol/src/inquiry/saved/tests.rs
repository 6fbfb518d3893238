use everview_core::{Value, write_csv};

use super::{json, table};

fn rows() -> ([String; 3], [everview_core::Row; 2]) {
    let columns = ["name", "price", "note"].map(str::to_owned);
    let row = |cells: [Value; 3]| cells.into();
    let rows = [
        row([Value::text("lamp, \"big\""), Value::Int(-3), Value::Null]),
        row([Value::text("=1+1"), Value::Int(7), Value::text("two\nlines")]),
    ];
    (columns, rows)
}

#[test]
fn a_table_is_quoted_and_has_no_formulas() {
    let (columns, rows) = rows();
    assert_eq!(
        table(&columns, &rows, write_csv),
        "name,price,note\r\n\"lamp, \"\"big\"\"\",-3,\r\n'=1+1,7,\"two\nlines\"\r\n"
    );
}

#[test]
fn json_keeps_every_type() {
    let (columns, rows) = rows();
    assert_eq!(
        json(&columns, &[], &rows),
        "[\n  {\"name\": \"lamp, \\\"big\\\"\", \"price\": -3, \"note\": null},\n  {\"name\": \"=1+1\", \"price\": 7, \"note\": \"two\\nlines\"}\n]\n"
    );
}
