//! The fuzz target for the notes of a port search.

use super::*;

const FROM: Ipv4Addr = Ipv4Addr::new(192, 0, 2, 7);

fn key(n: u8) -> SecretKey {
    SecretKey::from_seed(&[n; 32])
}

fn note() -> Note {
    Note {
        place: Place { address: SocketAddrV4::new(FROM, 31415), is_symmetric: false },
        is_open: true,
        date: Timestamp(1_800_000_000),
        nonce: [3; 16],
        echo: Some([4; 16]),
        proof: Some(TicketProof([5; 18])),
    }
}

/// The only note that is read in the name of a key is the note that this key has signed.
pub(crate) fn run(bytes: &[u8]) {
    if let Some(signed) = Signed::read(bytes, FROM, &key(2).public()) {
        assert_eq!(signed, Signed { sender: key(1).public(), note: note() });
    }
}

#[cfg(test)]
pub(crate) fn seeds() -> Vec<Vec<u8>> {
    vec![note().sign(&key(1), &key(2).public())]
}
