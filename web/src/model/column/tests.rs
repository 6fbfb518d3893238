use super::*;

/// Returns two cells as they are shown in rows with the keys `north,2010` and `south,2011`.
fn shown(name: &str, kind: CellKind, texts: [&str; 2]) -> [String; 2] {
    let column = Column { name: name.into(), is_key: false, kind };
    let cells = ["north,2010", "south,2011"].into_iter().zip(texts);
    let format = ColumnFormat::new(&column, cells.map(|(key, text)| KeyedCell { key, text }));
    texts.map(|text| format.text(text))
}

#[test]
fn the_numbers_of_a_column_have_equal_decimals() {
    assert_eq!(
        shown("sold", CellKind::Number, ["91866.1", "26594.45"]),
        ["91,866.10", "26,594.45"]
    );
    assert_eq!(shown("sold", CellKind::Number, ["2010", "a.example"]), ["2,010", "a.example"]);
}

#[test]
fn ids_keys_and_texts_keep_their_digits() {
    assert_eq!(shown("InvoiceNo", CellKind::Number, ["537632", "–"]), ["537632", "–"]);
    assert_eq!(shown("season", CellKind::Number, ["2010", "2011"]), ["2010", "2011"]);
    assert_eq!(shown("note", CellKind::Text, ["12345", "1.5"]), ["12345", "1.5"]);
    assert_eq!(shown("place", CellKind::Number, ["7", "01234"]), ["7", "01234"]);
}
