//! Phi-accrual failure detection: the longer a node is quiet, the less likely it is only late.
//!
//! φ is the negative decimal logarithm of the probability that a heartbeat comes even later, if the
//! intervals between heartbeats are distributed normally. At φ = 1 one suspicion in ten is wrong,
//! at φ = 8 one in a hundred million. Whole numbers make every platform decide alike.

use crate::Timing;

/// The settings of phi-accrual failure detection (N. Hayashibara et al., *The φ accrual failure
/// detector*, SRDS 2004).
///
/// The usual values are those of Akka (`threshold` 8, `max-sample-size` 1,000, `min-std-deviation`
/// a tenth of a heartbeat, `acceptable-heartbeat-pause` three of them) and of Cassandra
/// (`phi_convict_threshold` 8, 1,000 samples), for heartbeats of a second.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Phi {
    /// The φ in thousandths at which a node counts as down. One above 23,000 is never reached.
    pub threshold_milli: u32,
    /// The number of intervals that count, at least 2. Usual are 100 to 1,000.
    pub window: u16,
    /// The smallest standard deviation, so that a regular node is not suspected at its first delay.
    pub deviation_ms: i64,
    /// An extra pause that is always allowed, for example for a lost heartbeat.
    pub pause_ms: i64,
}

impl Phi {
    /// Returns the usual settings for this heartbeat interval: φ of 8, 200 intervals, and one
    /// heartbeat may be lost.
    ///
    /// ```
    /// use everview_cluster::Phi;
    ///
    /// let phi = Phi::usual(250);
    /// assert_eq!((phi.threshold_milli, phi.deviation_ms, phi.pause_ms), (8_000, 50, 250));
    /// ```
    pub const fn usual(heartbeat_ms: i64) -> Self {
        Self {
            threshold_milli: 8_000,
            window: 200,
            deviation_ms: heartbeat_ms / 5,
            pause_ms: heartbeat_ms,
        }
    }
}

/// The way in which a node that is down is told from one that is late.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Detection {
    /// The node has been quiet for [`Timing::suspicion_ms`].
    Deadline,
    /// The node has been quiet for longer than its earlier heartbeats make likely, or for
    /// [`Timing::suspicion_ms`], whichever comes first.
    Phi(Phi),
}

impl Detection {
    pub(crate) const fn usual(heartbeat_ms: i64) -> Self {
        Self::Phi(Phi::usual(heartbeat_ms))
    }
}

/// The lowest z in [`TAIL`], in thousandths of a standard deviation.
const LOWEST: i64 = -3_000;

/// The distance between two entries of [`TAIL`], in thousandths of a standard deviation.
const STEP: i64 = 250;

/// φ in millionths at z standard deviations: minus log₁₀ of the upper tail of the normal
/// distribution. Linear interpolation between two entries is off by less than four thousandths.
const TAIL: [u32; 53] = [
    587, 1_296, 2_705, 5_342, 9_994, 17_756, 30_029, 48_492, 75_026, 111_611, 160_231, 222_786,
    301_030, 396_538, 510_692, 644_688, 799_546, 976_131, 1_175_177, 1_397_298, 1_643_016,
    1_912_770, 2_206_932, 2_525_818, 2_869_699, 3_238_805, 3_633_336, 4_053_463, 4_499_335,
    4_971_082, 5_468_818, 5_992_644, 6_542_646, 7_118_903, 7_721_485, 8_350_454, 9_005_864,
    9_687_767, 10_396_206, 11_131_223, 11_892_854, 12_681_132, 13_496_088, 14_337_750, 15_206_143,
    16_101_290, 17_023_213, 17_971_932, 18_947_464, 19_949_828, 20_979_038, 22_035_108, 23_118_053,
];

/// Returns φ in thousandths at `z_milli` thousandths of a standard deviation. Beyond the table it
/// returns the value at the table's end.
pub(super) fn phi_milli(z_milli: i64) -> u32 {
    let above = z_milli.saturating_sub(LOWEST).max(0);
    let index = usize::try_from(above / STEP).unwrap_or(usize::MAX);
    let Some([low, high]) = TAIL.get(index..).and_then(|rest| rest.first_chunk()) else {
        return TAIL[TAIL.len() - 1] / 1_000;
    };
    let low = i64::from(*low);
    let high = i64::from(*high);
    let micro = low + (high - low) * (above % STEP) / STEP;
    u32::try_from(micro / 1_000).unwrap_or(u32::MAX)
}

/// Returns the thousandths of a standard deviation at which φ reaches `phi_milli` thousandths, or
/// `None` if it never does.
pub(super) fn z_milli(phi_milli: u32) -> Option<i64> {
    let micro = i64::from(phi_milli) * 1_000;
    let index = TAIL.partition_point(|&tail| i64::from(tail) < micro);
    let high = i64::from(*TAIL.get(index)?);
    let Some(before) = index.checked_sub(1) else { return Some(LOWEST) };
    let low = i64::from(TAIL[before]);
    let steps = i64::try_from(before).ok()?;
    Some(LOWEST + steps * STEP + (micro - low) * STEP / (high - low))
}

impl Timing {
    pub(super) const fn phi(&self) -> Option<Phi> {
        match self.detection {
            Detection::Deadline => None,
            Detection::Phi(phi) => Some(phi),
        }
    }
}
