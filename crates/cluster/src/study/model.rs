//! Runs a year of a configuration, from one failure or repair to the next.

use alloc::vec::Vec;

use everview_core::Rng;

use super::region::{RegionHealth, RegionModel, RegionRules};
use super::unit::{ComponentKind, FailingComponent};
use super::{Configuration, Replication, Serving, StudyConfig, Year};
use crate::availability::{Tally, micros, narrow};

/// The whole of all requests, for counting shares.
const ALL: u64 = 1_000_000_000;

const SECOND: u128 = 1_000_000;

/// A year in progress. Times are microseconds since its beginning.
pub(super) struct YearModel<'a> {
    study: &'a StudyConfig,
    one: &'a Configuration,
    units: Vec<FailingComponent>,
    regions: Vec<RegionModel>,
    now: i64,
    end: i64,
    year: Year,
    /// The unserved time: microseconds times the unserved share of the requests.
    unserved: u128,
    /// The concurrent pairs of writes: microseconds squared times writes per second squared.
    concurrent: u128,
    /// The networks between regions that are down, and since when.
    cut_since: Vec<(ComponentKind, i64)>,
}

impl<'a> YearModel<'a> {
    pub(super) fn new(study: &'a StudyConfig, one: &'a Configuration, seed: u64) -> Self {
        let parts = parts(one).into_iter();
        let mut rng = Rng::new(seed).fork();
        let servers = servers_of(one) * usize::from(one.zones);
        Self {
            study,
            one,
            units: parts.map(|part| FailingComponent::new(part, &study.rates, seed)).collect(),
            regions: (0..one.regions).map(|_| RegionModel::new(servers, rng.fork())).collect(),
            now: 0,
            end: signed(micros(study.objective.period)),
            year: Year { seed, ..Year::default() },
            unserved: 0,
            concurrent: 0,
            cut_since: Vec::new(),
        }
    }

    pub(super) fn run(mut self) -> Year {
        loop {
            let healths: Vec<_> = (0..self.one.regions).map(|region| self.health(region)).collect();
            self.update(&healths);
            let next = self.next().min(self.end);
            self.pass(next, &healths);
            self.now = next;
            if self.end <= next {
                return self.finish();
            }
            self.turn();
        }
    }

    fn finish(mut self) -> Year {
        let total = self.end.unsigned_abs();
        let bad = narrow(self.unserved.div_ceil(u128::from(ALL))).min(total);
        self.year.time = Tally { good: total - bad, bad };
        let pairs = self.concurrent / (SECOND * SECOND);
        self.year.conflicts = narrow(pairs / u128::from(self.study.load.same_row_one_in.max(1)));
        self.year
    }

    /// Returns which machines of a region can be reached.
    fn health(&self, region: u8) -> RegionHealth {
        let is_up = |part: ComponentKind| {
            self.units.iter().find(|unit| unit.part == part).is_none_or(|unit| unit.is_up)
        };
        let is_open = is_up(ComponentKind::Region { region });
        let zones = 0..self.one.zones;
        let reached = zones.map(|zone| {
            let parts =
                [ComponentKind::Zone { region, zone }, ComponentKind::ZoneNetwork { region, zone }];
            (zone, is_open && parts.into_iter().all(is_up))
        });
        let mut replicas = Vec::new();
        let mut servers = Vec::new();
        for (zone, is_reached) in reached {
            replicas.push(is_reached && is_up(ComponentKind::Replica { region, zone }));
            for number in (0..servers_of(self.one)).filter_map(|number| u8::try_from(number).ok()) {
                servers.push(is_reached && is_up(ComponentKind::Server { region, zone, number }));
            }
        }
        RegionHealth { replicas, servers, is_sound: is_up(ComponentKind::Release { region }) }
    }

    fn update(&mut self, healths: &[RegionHealth]) {
        let rules = RegionRules {
            quorum: self.one.quorum(),
            has_servers: self.one.serving != Serving::Leader,
            recovery: &self.study.recovery,
        };
        let load = self.study.load;
        let writes = u128::from(load.writes_per_second) / self.regions.len().max(1) as u128;
        for (region, health) in self.regions.iter_mut().zip(healths) {
            let happened = region.update(self.now, health, rules);
            self.year.failovers.extend(happened.recovered);
            if happened.by_another && self.one.replication == Replication::Asynchronous {
                let lag = u128::from(micros(load.replication_lag));
                self.year.writes_lost += narrow(writes * lag / SECOND);
            }
        }
    }

    fn reroute_after(&self) -> i64 {
        let only_one = self.regions.len() == 1;
        if only_one { i64::MAX } else { signed(micros(self.study.load.reroute_after)) }
    }

    fn next(&self) -> i64 {
        let units = self.units.iter().map(|unit| unit.next);
        let regions = self.regions.iter().map(|region| region.next(self.now, self.reroute_after()));
        units.chain(regions).min().unwrap_or(i64::MAX)
    }

    /// Applies the failures and repairs that are due.
    fn turn(&mut self) {
        let now = self.now;
        for unit in self.units.iter_mut().filter(|unit| unit.next <= now) {
            unit.turn(now);
            match unit.part {
                ComponentKind::RegionNetwork { .. } if unit.is_up => {
                    self.cut_since.retain(|(part, _)| *part != unit.part);
                }
                ComponentKind::RegionNetwork { .. } => self.cut_since.push((unit.part, now)),
                // The latest acknowledged writes have not left the region yet.
                ComponentKind::Region { .. } if !unit.is_up && self.regions.len() > 1 => {
                    let load = self.study.load;
                    let writes = u128::from(load.writes_per_second) / self.regions.len() as u128;
                    let late = writes * u128::from(micros(load.exchange_lag)) / SECOND;
                    self.year.writes_late += narrow(late);
                }
                _ => {}
            }
        }
    }

    /// Counts the time until `next`, in which nothing changes.
    fn pass(&mut self, next: i64, healths: &[RegionHealth]) {
        let length = (next - self.now).unsigned_abs();
        let is_open = |region: &RegionModel| !region.is_avoided(self.now, self.reroute_after());
        let all = || self.regions.iter().zip(healths);
        let mut open: Vec<_> = all().filter(|(region, _)| is_open(region)).collect();
        if open.is_empty() {
            open = all().collect();
        }
        let count = open.len() as u64;
        let served = open.iter().map(|(region, health)| self.served(region, health, count));
        let served = served.sum::<u64>() / count;
        let used: u64 = open.iter().map(|(region, health)| self.used(region, health)).sum();
        let numbered = (0..self.one.regions).zip(&self.regions);
        let writes = |(_, region): &(u8, &RegionModel)| region.is_led() && is_open(region);
        let writing: Vec<u8> = numbered.filter(writes).map(|(number, _)| number).collect();
        let met = self.concurrent_until(next, &writing) / u128::from(count * count);

        let paid = u64::from(self.one.machines());
        self.unserved += u128::from(ALL - served) * u128::from(length);
        self.year.machines.good += used * length;
        self.year.machines.bad += (paid - used.min(paid)) * length;
        self.concurrent = self.concurrent.saturating_add(met);
    }

    /// Returns the share of its requests that a region serves, if the load is spread over `count`.
    fn served(&self, region: &RegionModel, health: &RegionHealth, count: u64) -> u64 {
        let leads = if region.is_led() { ALL } else { 0 };
        if !health.is_sound {
            return 0;
        }
        let Serving::Servers { needed, .. } = self.one.serving else {
            return leads;
        };
        let (tried, responding) = region.servers(self.now, health);
        let reached = (ALL * responding).checked_div(tried).unwrap_or(0);
        let carried = (ALL * responding * count / u64::from(needed.max(1))).min(ALL);
        let reads = u64::from(self.study.load.reads_percent.min(100));
        let possible = (reads * ALL + (100 - reads) * leads) / 100;
        let part =
            |share: u64, of: u64| narrow(u128::from(share) * u128::from(of) / u128::from(ALL));
        part(part(reached, carried), possible)
    }

    /// Returns the number of machines of a region that answer requests.
    fn used(&self, region: &RegionModel, health: &RegionHealth) -> u64 {
        u64::from(region.is_led()) + region.servers(self.now, health).1
    }

    /// Returns the concurrent pairs of writes in two of these regions until `next`, as if each
    /// region had all writes, in microseconds squared times writes per second squared.
    fn concurrent_until(&self, next: i64, writing: &[u8]) -> u128 {
        let length = u128::from((next - self.now).unsigned_abs());
        let square = |from: i64, to: i64| u128::from((to - from).unsigned_abs()).pow(2);
        let lag = u128::from(micros(self.study.load.exchange_lag));
        let cut_since = |one: u8, other: u8| {
            let network = ComponentKind::RegionNetwork { one, other };
            self.cut_since.iter().find(|(part, _)| *part == network).map(|(_, since)| *since)
        };
        let mut met: u128 = 0;
        for (place, &other) in writing.iter().enumerate() {
            for &one in &writing[..place] {
                met += match cut_since(one, other) {
                    None => 2 * lag * length,
                    // A write in one region is concurrent with all writes in the other since the
                    // cut.
                    Some(since) => square(since, next) - square(since, self.now),
                };
            }
        }
        let writes = u128::from(self.study.load.writes_per_second);
        met.saturating_mul(writes * writes)
    }
}

fn servers_of(one: &Configuration) -> usize {
    match one.serving {
        Serving::Leader => 0,
        Serving::Servers { per_zone, .. } => usize::from(per_zone),
    }
}

fn parts(one: &Configuration) -> Vec<ComponentKind> {
    let mut parts = Vec::new();
    for region in 0..one.regions {
        parts.extend([ComponentKind::Region { region }, ComponentKind::Release { region }]);
        parts.extend(
            (0..region).map(|other| ComponentKind::RegionNetwork { one: other, other: region }),
        );
        for zone in 0..one.zones {
            parts.push(ComponentKind::Zone { region, zone });
            parts.push(ComponentKind::ZoneNetwork { region, zone });
            parts.push(ComponentKind::Replica { region, zone });
            let numbers = (0..servers_of(one)).filter_map(|number| u8::try_from(number).ok());
            parts.extend(numbers.map(|number| ComponentKind::Server { region, zone, number }));
        }
    }
    parts
}

fn signed(micros: u64) -> i64 {
    i64::try_from(micros).unwrap_or(i64::MAX)
}
