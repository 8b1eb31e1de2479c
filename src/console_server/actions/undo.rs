//! Actions that undo the latest proposal, and that remove djdns.

use crate::console_server::submission::{Parsed, Submission};

pub fn parse(_form: &mut Submission<'_>) -> Parsed {
    Ok(None)
}
