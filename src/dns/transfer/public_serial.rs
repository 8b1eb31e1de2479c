//! The SOA serial of a public domain, which never falls.
//!
//! A page's height falls when the page is renewed or restored, and a subpage's seal does not change it. So the serial
//! follows the clock, and a serial from an old backup catches up at its next step.

use djdns_base::time::Timestamp;
use djdns_diagnostics::secondary::is_newer_serial;

/// The serial that was published last. Serials have 32 bits and wrap around (RFC 1982).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PublishedSerial {
    pub number: u32,
    /// Added to the clock, since a secondary had a higher serial.
    pub lead: u32,
}

impl PublishedSerial {
    /// The serial of a domain that has had none.
    pub fn initial(now: Timestamp) -> PublishedSerial {
        PublishedSerial { number: now.0 as u32, lead: 0 }
    }

    /// The serial after a change.
    pub fn next(self, now: Timestamp) -> PublishedSerial {
        let by_clock = (now.0 as u32).wrapping_add(self.lead);
        let step = self.number.wrapping_add(1);
        PublishedSerial {
            number: if is_newer_serial(by_clock, step) { by_clock } else { step },
            ..self
        }
    }

    /// The serial after a secondary has shown that it has `theirs`, if that is higher.
    pub fn raise_above(self, theirs: u32, now: Timestamp) -> Option<PublishedSerial> {
        let number = theirs.wrapping_add(1);
        let lead = number.wrapping_sub(now.0 as u32);
        (is_newer_serial(theirs, self.number) && is_newer_serial(number, self.number))
            .then_some(PublishedSerial { number, lead })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: u32 = 1_800_000_000;

    fn at(seconds: u32) -> Timestamp {
        Timestamp(u64::from(NOW + seconds))
    }

    #[test]
    fn serial_rises_whatever_the_clock_does() {
        let mut serial = PublishedSerial::initial(at(100));
        for (now, expect) in [(100, 101), (100, 102), (200, 200), (0, 201), (300, 300)] {
            serial = serial.next(at(now));
            assert_eq!(serial.number, NOW + expect);
        }
        let last = PublishedSerial { number: u32::MAX, lead: 0 };
        assert_eq!(last.next(Timestamp(u64::from(u32::MAX) + 6)).number, 5);
    }

    #[test]
    fn serial_from_a_backup_passes_later_serials() {
        let dated = 2_026_122_901;
        let saved = PublishedSerial::initial(at(0)).raise_above(dated, at(5)).unwrap();
        assert_eq!(saved.number, dated + 1);
        let later = saved.next(at(10)).next(at(10)).next(at(50));
        assert!(is_newer_serial(saved.next(at(60)).number, later.number));
        assert_eq!(later.raise_above(dated, at(70)), None);
        assert_eq!(later.raise_above(later.number.wrapping_add(i32::MAX as u32), at(70)), None);
    }
}
