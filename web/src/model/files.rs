//! The names of files that are opened together, and a time that stands in two of their columns.

use everview_core::Mapping;

use super::format::counted;

/// Returns a key by which `part-2` comes before `part-10`.
pub(crate) fn sort_key(name: &str) -> Vec<u8> {
    let runs = name.as_bytes().chunk_by(|one, next| one.is_ascii_digit() && next.is_ascii_digit());
    let padded = |run: &[u8]| {
        let width: usize = if run.iter().all(u8::is_ascii_digit) { 20 } else { 0 };
        [&b"0".repeat(width.saturating_sub(run.len())), run].concat()
    };
    runs.flat_map(padded).collect()
}

/// Returns the name of the log of `count` files.
pub(crate) fn log_name(first: &str, count: usize) -> String {
    match count.saturating_sub(1) {
        0 => first.to_owned(),
        more => format!("{first} and {}", counted(more as u64, "more file")),
    }
}

/// Returns true if a log has the name of a file, or that name with the number of a second workspace.
pub(crate) fn is_named_after(log: &str, file: &str) -> bool {
    let number = || log.strip_prefix(file)?.strip_prefix(" (")?.strip_suffix(')');
    log == file || number().is_some_and(|number| number.parse::<u32>().is_ok())
}

/// Returns the field of a mapping's time, and that of its time of day if it has one.
pub(crate) fn time_columns(
    mapping: &Mapping,
    fields: &[String],
) -> (Option<String>, Option<String>) {
    let joined = mapping.time.as_ref().filter(|time| !fields.contains(time));
    let parts = joined.and_then(|time| {
        let known = |part: &str| {
            fields.iter().find(|field| field.trim_matches('"') == part.trim_matches('"')).cloned()
        };
        let (date, clock) = time.split_once('+')?;
        Some((known(date), known(clock)))
    });
    parts.unwrap_or_else(|| (mapping.time.clone(), None))
}

/// Returns the time of a mapping for the fields that [`time_columns`] returns.
pub(crate) fn time_field(date: Option<String>, clock: Option<String>) -> Option<String> {
    let (Some(day), Some(clock)) = (&date, &clock) else { return date.or(clock) };
    let both = format!("{}+{}", day.trim_matches('"'), clock.trim_matches('"'));
    Some(if day.starts_with('"') || clock.starts_with('"') { format!("\"{both}\"") } else { both })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_in_names_are_sorted_by_their_size() {
        let mut names = ["b.csv", "a-10.csv", "a-9.csv", "a-09b.csv"];
        names.sort_by_key(|name| sort_key(name));
        assert_eq!(names, ["a-9.csv", "a-09b.csv", "a-10.csv", "b.csv"]);
    }

    #[test]
    fn a_time_is_split_into_the_columns_that_it_was_joined_from() {
        let fields = ["Date", "Time", "\"hh.mm\"", "Date+2"].map(String::from);
        for (date, clock, time) in [
            ("Date", Some("Time"), "Date+Time"),
            ("Date", Some("\"hh.mm\""), "\"Date+hh.mm\""),
            ("Date+2", None, "Date+2"),
        ] {
            let columns = (Some(date.to_owned()), clock.map(String::from));
            let mapping = Mapping { time: Some(time.into()), ..Mapping::default() };
            assert_eq!(time_columns(&mapping, &fields), columns);
            assert_eq!(time_field(columns.0, columns.1), mapping.time);
        }
    }
}
