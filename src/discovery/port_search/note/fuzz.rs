//! The fuzz target for the notes of a port search.

use super::*;

const SENDER_ADDRESS: Ipv4Addr = Ipv4Addr::new(192, 0, 2, 7);

fn sample_key(n: u8) -> SecretKey {
    SecretKey::from_seed(&[n; 32])
}

fn sample_note() -> SearchNote {
    SearchNote {
        place: NatEndpoint {
            address: SocketAddrV4::new(SENDER_ADDRESS, 31415),
            is_symmetric: false,
        },
        is_open: true,
        date: Timestamp(1_800_000_000),
        nonce: [3; 16],
        echo: Some([4; 16]),
        proof: Some(TicketProof([5; 18])),
    }
}

/// The only note that is read in the name of a key is the note that this key has signed.
pub fn run(bytes: &[u8]) {
    if let Some(signed) =
        VerifiedNote::parse_and_verify(bytes, SENDER_ADDRESS, &sample_key(2).public())
    {
        assert_eq!(signed, VerifiedNote { sender: sample_key(1).public(), note: sample_note() });
    }
}

pub fn seeds() -> Vec<Vec<u8>> {
    vec![sample_note().sign(&sample_key(1), &sample_key(2).public())]
}
