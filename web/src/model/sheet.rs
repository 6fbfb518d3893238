//! The comparison of designs as a sheet to take along.

use everview_protocol::session::{DesignState, DesignVerdict, StudyState};

use super::format::{counted, duration};

#[cfg(test)]
mod tests;

/// Returns the verdict in a sentence. Its key words are marked.
pub(crate) fn verdict(study: &StudyState) -> Vec<(String, bool)> {
    let best = |wanted: DesignVerdict| {
        let fits = study.designs.iter().filter(move |design| design.verdict == wanted);
        fits.min_by_key(|design| (design.machines, design.down_ms))
    };
    let machines = |design: &DesignState| counted(u64::from(design.machines), "machine");
    let objective = &study.objective;
    if study.designs.is_empty() {
        return vec![("The failures are measured first.".to_owned(), false)];
    }
    if let Some(design) = best(DesignVerdict::Met) {
        let down = duration(design.down_ms);
        let rest = format!(
            " is enough for {objective}: {}, and even in a bad year no more than {down} without service.",
            machines(design)
        );
        return vec![(upper(&design.name), true), (rest, false)];
    }
    if let Some(design) = best(DesignVerdict::MetInMostYears) {
        let rest = format!(
            " reaches {objective} in most years. In a bad one it is without service for {}.",
            duration(design.down_ms)
        );
        return vec![(upper(&design.name), true), (rest, false)];
    }
    let nearest = study.designs.iter().min_by_key(|design| design.down_ms);
    let rest = nearest.map(|design| {
        format!(
            " {} comes closest, with {} without service in a bad year.",
            upper(&design.name),
            duration(design.down_ms)
        )
    });
    vec![(format!("None of them reaches {objective}."), true), (rest.unwrap_or_default(), false)]
}

/// Returns the sheet as Markdown.
pub(crate) fn markdown(study: &StudyState) -> String {
    let words: String = verdict(study).into_iter().map(|(words, _)| words).collect();
    let line = |cells: Vec<String>| format!("| {} |\n", cells.join(" | "));
    let cell = |text: &str| text.replace('|', "/").trim().to_owned();
    let names = study.designs.iter().map(|design| cell(&design.name));
    let mut text = format!("# {words}\n\n");
    text += &line(std::iter::once("design".to_owned()).chain(names).collect());
    text += &line(vec!["---".to_owned(); study.designs.len() + 1]);
    for row in &study.rows {
        let figures = row.figures.iter().map(|figure| cell(figure));
        text += &line(std::iter::once(cell(&row.label)).chain(figures).collect());
    }
    text += "\nConditions:\n\n";
    for condition in &study.conditions {
        text.extend(["- ", condition, "\n"]);
    }
    text
}

/// Returns a text that begins with a capital letter.
pub(crate) fn upper(text: &str) -> String {
    let mut signs = text.chars();
    signs.next().map_or_else(String::new, |first| first.to_uppercase().chain(signs).collect())
}
