//! The privileged service, which keeps the routes equal to the daemon's list of suffixes.
//!
//! It opens no socket, and reads nothing of the user but that list.

use super::{https, machine::Machine};
use crate::{
    client::{ClientError, Result},
    clock,
    features::system::limits::{ROUTES_INTERVAL, ROUTES_REPAIR_INTERVALS},
    os::signals::{Hangup, Signals},
};

/// Runs until it is asked to stop, and then removes the routes. Its first update removes the rules that a crash has left.
pub fn run(machine: &Machine) -> Result<()> {
    if let Err(error) = https::restore_address(machine) {
        tracing::warn!("cannot restore the address for https: {error:#}");
    }
    let follow = async {
        let mut signals = Signals::listen(Hangup::listen()?)?;
        let (mut followed, mut last_error) = (None, None);
        for turn in (0..ROUTES_REPAIR_INTERVALS).cycle() {
            let source = machine.route_source(clock::now()).ok();
            if turn == 0 || source != followed {
                let error = update(machine).err().map(|error| error.to_string());
                if let Some(error) = error.as_ref().filter(|_| error != last_error) {
                    tracing::warn!("cannot update the routes: {error}");
                }
                (followed, last_error) = (source, error);
            }
            tokio::select! {
                () = signals.stop() => break,
                () = tokio::time::sleep(ROUTES_INTERVAL) => {}
            }
        }
        std::io::Result::Ok(())
    };
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let followed = runtime.and_then(|runtime| runtime.block_on(follow));
    followed
        .map_err(|error| ClientError::refused(format!("cannot listen for signals: {error}")))?;
    machine.remove_routes()
}

fn update(machine: &Machine) -> Result<()> {
    if machine.update_routes(clock::now())? {
        tracing::info!(suffixes = %machine.table()?.suffixes().join(" "), "routes updated");
    }
    Ok(())
}
