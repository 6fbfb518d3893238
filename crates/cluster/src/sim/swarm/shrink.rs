//! Shrinks a script that breaks a promise.

use alloc::vec::Vec;
use core::mem::discriminant;

use super::super::script::{Action, Payments, Step, Work};
use super::super::{Fault, Script, Violation, Weakness};
use super::run;

const TRIES: u32 = 1_500;

/// Returns the shortest script found that breaks the same promise, with fewer and shorter faults
/// and an earlier end. A script that breaks none is returned as it is.
pub fn shrunk(script: &Script, weakness: Option<Weakness>) -> Script {
    let Some(broken) = run(script, weakness).broken else { return script.clone() };
    let mut search = Shrinker { weakness, violation: broken.violation, left: TRIES };
    let mut best = script.clone();
    search.cut_end(&mut best, broken.at.millis());
    search.drop_steps(&mut best);
    search.shorten(&mut best);
    best
}

struct Shrinker {
    weakness: Option<Weakness>,
    violation: Violation,
    left: u32,
}

impl Shrinker {
    /// Replaces the best script if the candidate breaks the same promise.
    fn accept_if_broken(&mut self, best: &mut Script, candidate: Script) -> bool {
        if self.left == 0 {
            return false;
        }
        self.left -= 1;
        let broken = run(&candidate, self.weakness).broken;
        let is_same =
            broken.is_some_and(|one| discriminant(&one.violation) == discriminant(&self.violation));
        if is_same {
            *best = candidate;
        }
        is_same
    }

    /// Removes everything after the promise was broken, unless only the final checks notice it.
    fn cut_end(&mut self, best: &mut Script, broken_ms: i64) {
        let mut candidate = best.clone();
        candidate.steps.retain(|step| is_mending(step) || step.at.millis() <= broken_ms);
        candidate.until = candidate.until.min(everview_core::Timestamp::from_millis(broken_ms));
        if let Work::Payments(Payments { until, .. }) = &mut candidate.work {
            *until = (*until).min(candidate.until);
        }
        if candidate.until < best.until {
            candidate.steps.retain(|step| step.at <= candidate.until);
        }
        self.accept_if_broken(best, candidate);
    }

    /// Removes as many steps as possible: first halves, then smaller parts, at last single steps.
    fn drop_steps(&mut self, best: &mut Script) {
        let mut size = best.steps.len().div_ceil(2);
        while size > 0 {
            let mut from = 0;
            let mut dropped = false;
            while from < best.steps.len() {
                let to = (from + size).min(best.steps.len());
                let mut candidate = best.clone();
                let kept: Vec<Step> = candidate.steps.drain(from..to).filter(is_mending).collect();
                let is_less = kept.len() < to - from;
                candidate.steps.splice(from..from, kept);
                if is_less && self.accept_if_broken(best, candidate) {
                    dropped = true;
                } else {
                    from = to;
                }
            }
            if size == 1 && !dropped || self.left == 0 {
                return;
            }
            size = if size == 1 { 1 } else { size.div_ceil(2) };
        }
    }

    fn shorten(&mut self, best: &mut Script) {
        for index in 0..best.steps.len() {
            while let Some(millis) = best.steps[index].for_ms.filter(|millis| 20 <= *millis) {
                let mut candidate = best.clone();
                candidate.steps[index].for_ms = Some(millis / 2);
                if !self.accept_if_broken(best, candidate) {
                    break;
                }
            }
        }
    }
}

/// The final mending is never removed, since the nodes need it to agree.
fn is_mending(step: &Step) -> bool {
    matches!(step.action, Action::Fault(Fault::Mend))
}
