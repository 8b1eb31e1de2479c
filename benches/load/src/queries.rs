//! The queries of the benchmarks.

use std::sync::LazyLock;

/// The zone of the queried names, in wire form.
pub static ZONE: LazyLock<Vec<u8>> = LazyLock::new(|| {
    let zone = std::env::var("LOAD_ZONE").unwrap_or_else(|_| "bench".to_owned());
    let labels = zone.split_terminator('.').chain([""]);
    labels.flat_map(|label| [label.len() as u8].into_iter().chain(label.bytes())).collect()
});

/// Number of different queries, more than a processor's caches can predict.
pub const QUESTIONS: usize = 65_536;

/// A small random number generator: xorshift64.
pub struct Dice(pub u64);

impl Dice {
    fn roll(&mut self) -> u64 {
        self.0 ^= self.0 << 13;
        self.0 ^= self.0 >> 7;
        self.0 ^= self.0 << 17;
        self.0
    }
}

/// The `n`th query, for one of `names` names. One in ten is absent.
pub fn question(n: usize, names: u64, dice: &mut Dice) -> Vec<u8> {
    let name = 1 + dice.roll() % names;
    let letter = if dice.roll().is_multiple_of(10) { 'x' } else { 'n' };
    let mut label = format!("{letter}{name:07}").into_bytes();
    let mut zone = ZONE.clone();
    for byte in label.iter_mut().chain(zone.iter_mut().filter(|byte| byte.is_ascii_lowercase())) {
        if dice.roll().is_multiple_of(2) {
            byte.make_ascii_uppercase();
        }
    }
    let has_edns = n.is_multiple_of(2);
    let mut query = vec![0, 0, 1, 0, 0, 1, 0, 0, 0, 0, 0, u8::from(has_edns)];
    query.push(label.len() as u8);
    query.extend_from_slice(&label);
    query.extend_from_slice(&zone);
    query.extend_from_slice(&[0, 1, 0, 1]);
    if has_edns {
        query.extend_from_slice(&[0, 0, 41, 4, 208, 0, 0, 0, 0, 0, 0]);
    }
    query
}
