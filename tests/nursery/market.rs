//! The tables of a wholesale market for plants, and random changes of their rows.

use everview_core::Rng;
use serde_json::{Value, json};

/// Each table with the number of its key columns, its columns, and its rows at the scale of 1.
pub(super) const TABLES: [(&str, usize, &str, u64); 8] = [
    ("climates", 1, "climate_no climate_name", 2),
    ("lands", 1, "land_no land_name land_climate", 4),
    ("growers", 1, "grower_no grower_name grower_land grower_credit grower_note", 12),
    ("plants", 1, "plant_no plant_name plant_family plant_kind plant_height plant_pot", 30),
    ("beds", 2, "bed_plant bed_grower bed_pots bed_cost", 90),
    ("shops", 1, "shop_no shop_name shop_land shop_trade shop_credit shop_postcode", 30),
    ("deals", 1, "deal_no deal_shop deal_state deal_sum deal_day deal_haste deal_note", 100),
    (
        "lots",
        2,
        "lot_deal lot_no lot_plant lot_grower lot_pots lot_worth lot_rebate lot_levy lot_fate \
         lot_stage lot_dug lot_promised lot_arrived lot_carrier",
        400,
    ),
];

/// A row that is put into a table or deleted from it.
pub(super) struct Change {
    pub(super) table: usize,
    pub(super) row: Vec<Value>,
    pub(super) is_deletion: bool,
}

pub(super) struct Market {
    pub(super) rng: Rng,
    pub(super) scale: u64,
}

impl Market {
    /// Returns a change for each row of each table.
    pub(super) fn fill(&mut self) -> Vec<Change> {
        let mut changes = Vec::new();
        for table in 0..TABLES.len() {
            for number in 0..self.rows(table) {
                changes.push(Change { table, row: self.row(table, number), is_deletion: false });
            }
        }
        changes
    }

    /// Returns a new form of a random row, or its deletion.
    pub(super) fn change(&mut self) -> Change {
        let table = self.pick(&[0, 1, 2, 2, 3, 3, 4, 4, 5, 5, 6, 6, 6, 7, 7, 7, 7, 7, 7, 7]);
        let number = self.rng.below(self.rows(table));
        Change { table, row: self.row(table, number), is_deletion: self.rng.below(7) == 0 }
    }

    /// Climates and lands do not grow with the scale.
    fn rows(&self, table: usize) -> u64 {
        TABLES[table].3 * if table < 2 { 1 } else { self.scale }
    }

    fn pick<T: Copy>(&mut self, among: &[T]) -> T {
        among[usize::try_from(self.rng.below(among.len() as u64)).unwrap()]
    }

    /// Returns an amount in quarters, which the floats of `SQLite` add exactly.
    fn amount(&mut self, most: u32) -> f64 {
        f64::from(u32::try_from(self.rng.below(u64::from(most) * 4)).unwrap() + 1) / 4.0
    }

    /// Returns a plant and one of its three growers.
    fn bed(&self, number: u64) -> (u64, u64) {
        (number / 3, (number / 3 + number % 3 * 5) % self.rows(2))
    }

    fn row(&mut self, table: usize, no: u64) -> Vec<Value> {
        let land = self.rng.below(4);
        let row = match table {
            0 => json!([no, if no == 0 { "mild" } else { self.pick(&["mild", "dry"]) }]),
            1 => json!([no, format!("land {no}"), self.rng.below(2)]),
            2 => {
                let note = self.pick(&["tidy", "tidy", "we found some aphids"]);
                json!([no, format!("grower {no}"), land, self.amount(900) - 100.0, note])
            }
            3 => json!([
                no,
                self.pick(&["rose of the dunes", "pale rose", "moss"]),
                self.pick(&["mint", "heath", "daisy"]),
                self.pick(&["hardy shrub", "tender shrub", "hardy herb", "tender herb"]),
                1 + self.rng.below(3),
                self.pick(&["clay", "peat", "jute"]),
            ]),
            4 => json!([self.bed(no).0, self.bed(no).1, self.rng.below(40), self.amount(4)]),
            5 => json!([
                no,
                format!("shop {no}"),
                land,
                self.pick(&["florist", "park"]),
                self.amount(900) - 100.0,
                format!("{}{no}", self.pick(&["AB", "CD", "EF", "GH"])),
            ]),
            6 => json!([
                no,
                // A third of the shops never buy.
                self.rng.below(self.rows(5) * 2 / 3),
                self.pick(&["open", "closed"]),
                self.amount(5_000),
                date(day_of(no)),
                self.pick(&["at once", "soon", "whenever"]),
                self.pick(&["by the gate", "a free little sample", "keep moist"]),
            ]),
            _ => self.lot(no),
        };
        row.as_array().unwrap().clone()
    }

    fn lot(&mut self, no: u64) -> Value {
        let bed = self.rng.below(self.rows(4));
        let dug = day_of(no / 4) + self.rng.below(90);
        json!([
            no / 4,
            no % 4,
            self.bed(bed).0,
            self.bed(bed).1,
            1 + self.rng.below(20),
            self.amount(300),
            self.pick(&[0.0, 0.0625, 0.125, 0.25]),
            self.pick(&[0.0, 0.125]),
            self.pick(&["kept", "wilted"]),
            self.pick(&["potted", "bare"]),
            date(dug),
            date(dug + self.rng.below(20)),
            date(dug + self.rng.below(20)),
            self.pick(&["van", "barge", "cart"]),
        ])
    }
}

fn day_of(deal: u64) -> u64 {
    deal * 37 % 600
}

/// Returns a date from 2023 on, in a calendar whose months all have 28 days.
fn date(day: u64) -> String {
    format!("{}-{:02}-{:02}", 2023 + day / 336, day / 28 % 12 + 1, day % 28 + 1)
}
