//! Checks that the versions of events lead from one to the next.

use alloc::vec::Vec;
use alloc::{format, vec};

use super::{CompiledUpcaster, InvalidUpcaster, wrong};
use crate::UpcasterProblem;
use crate::collections::sort;

/// Returns the name and the number of a version such as `OrderPlaced.v1`.
pub(super) fn numbered(version: &str) -> Option<(&str, u64)> {
    let (name, number) = version.rsplit_once(".v")?;
    let is_written_so = number == "0" || !number.starts_with('0');
    let digits = number.bytes().all(|byte| byte.is_ascii_digit());
    (digits && is_written_so).then(|| Some((name, number.parse().ok()?)))?
}

pub(super) fn check(steps: &[CompiledUpcaster]) -> Result<(), InvalidUpcaster> {
    let order = sort::order(steps.len(), &mut |a, b| steps[a].from.cmp(&steps[b].from));
    if let Some(pair) = order.windows(2).find(|pair| steps[pair[0]].from == steps[pair[1]].from) {
        return Err(invalid(&steps[pair[0]].from, UpcasterProblem::Again));
    }
    check_ends(steps, &order)?;
    check_gaps(steps)
}

fn invalid(from: &str, problem: UpcasterProblem) -> InvalidUpcaster {
    InvalidUpcaster { from: from.into(), wrong: wrong(problem) }
}

/// Checks that the upcasters from each version come to an end. `order` sorts them by their `from`.
fn check_ends(steps: &[CompiledUpcaster], order: &[usize]) -> Result<(), InvalidUpcaster> {
    // For each upcaster, the one from which it was last reached.
    let mut reached_from = vec![usize::MAX; steps.len()];
    for &first in order {
        let mut version = &steps[first].from;
        while let Ok(place) = order.binary_search_by(|index| steps[*index].from.cmp(version)) {
            let CompiledUpcaster { from, to, .. } = &steps[order[place]];
            if reached_from[place] == first {
                let problem = UpcasterProblem::Cycle { from: from.clone(), to: to.clone() };
                return Err(invalid(&steps[first].from, problem));
            }
            reached_from[place] = first;
            version = to;
        }
    }
    Ok(())
}

/// Checks that an upcaster starts from every numbered version of an event but the last.
fn check_gaps(steps: &[CompiledUpcaster]) -> Result<(), InvalidUpcaster> {
    let mut versions = Vec::new();
    for step in steps {
        for (version, is_start) in [(&step.from, true), (&step.to, false)] {
            versions.extend(numbered(version).map(|version| (version, is_start)));
        }
    }
    let mut last_start: Option<(&str, u64)> = None;
    for index in sort::order(versions.len(), &mut |a, b| versions[a].0.cmp(&versions[b].0)) {
        let ((name, number), is_start) = versions[index];
        if let Some((_, start)) = last_start.filter(|(last_name, _)| *last_name == name)
            && number - start > 1
        {
            let version = |number: u64| format!("{name}.v{number}");
            let problem = UpcasterProblem::Gap { from: version(start + 1), to: version(number) };
            return Err(invalid(&version(start), problem));
        }
        if is_start {
            last_start = Some((name, number));
        }
    }
    Ok(())
}
