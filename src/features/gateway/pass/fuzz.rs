//! The fuzz target for the text of a pass.

use super::*;

/// A text is refused, or is written back as it was read. Deciding on any pass does not panic.
pub fn run(bytes: &[u8]) {
    let Some(pass) = Pass::parse(bytes) else { return };
    assert!(pass.to_string().as_bytes().eq_ignore_ascii_case(bytes));
    let _ = UsedPassRegister::default().admit_passes(
        &[pass],
        &Name::root(),
        &|_| vec![Id::ZERO],
        pass.issued,
    );
}

pub fn seeds() -> Vec<Vec<u8>> {
    let pass =
        |issued| Pass::sign(&SecretKey::from_seed(&[1; 32]), &Name::root(), Timestamp(issued));
    [0, u64::MAX].map(|issued| pass(issued).to_string().into_bytes()).into()
}
