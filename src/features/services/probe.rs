//! The request that asks another machine whether the program of a service runs (W4). It opens no connection to that program.
//!
//! ```text
//! request    as for a connection, with the flag 8
//! response   status:u8   then, after status 0: state:u8
//! ```

use crate::{STATUS_OPEN, StreamRefusal};

/// What the sharing machine says about a service.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ProgramState {
    Running = 0,
    NotListening = 1,
    NotShared = 2,
}

/// The whole response.
pub(crate) fn encode_response(state: Result<ProgramState, StreamRefusal>) -> Vec<u8> {
    match state {
        Ok(state) => vec![STATUS_OPEN, state as u8],
        Err(refusal) => vec![refusal as u8],
    }
}
