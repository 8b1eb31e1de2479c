//! The privileged service, which keeps the routes equal to the daemon's list of suffixes.
//!
//! It opens no socket, and reads nothing of the user but that list. On Windows it also lists the users of the [`sessions`].

use std::fs;

use djdns_client::{ClientError, Result};
use djdns_os::{
    clock,
    platform::Platform,
    sessions,
    signals::{HangupHandler, SignalHandlers},
};

use super::{apply, https, machine::ServiceMachineState};
use crate::limits::{ROUTES_REPAIR_INTERVALS, ROUTES_UPDATE_INTERVAL};

/// Runs until it is asked to stop, and then removes the routes. Its first update removes the rules that a crash has left.
pub(crate) fn run_route_service(machine: &ServiceMachineState) -> Result<()> {
    if let Err(error) = https::restore_address(machine) {
        tracing::warn!("cannot restore the address for https: {error:#}");
    }
    let follow = async {
        let mut signals = SignalHandlers::listen(HangupHandler::listen()?)?;
        let mut followed = None;
        let mut last_error = None;
        let mut listed_users = Vec::new();
        for turn in (0..ROUTES_REPAIR_INTERVALS).cycle() {
            if machine.platform() == Platform::Windows {
                let users = sessions::signed_in();
                if (turn == 0 || users != listed_users)
                    && let Err(error) = write_session_list(machine)
                {
                    tracing::warn!(
                        "cannot list the signed-in users, so they are guests: {error:#}"
                    );
                }
                listed_users = users;
            }

            let source = machine.read_route_inputs(clock::now()).ok();
            if turn == 0 || source != followed {
                let error = sync_routes(machine).err().map(|error| error.to_string());
                if let Some(error) = error.as_ref().filter(|_| error != last_error) {
                    tracing::warn!("cannot update the routes: {error}");
                }
                (followed, last_error) = (source, error);
            }
            tokio::select! {
                () = signals.stop() => break,
                () = tokio::time::sleep(ROUTES_UPDATE_INTERVAL) => {}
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

/// Tells the daemon whose programs connect to its gateway.
fn write_session_list(machine: &ServiceMachineState) -> anyhow::Result<()> {
    let path = machine.root.real_path(&machine.layout.file_path(sessions::FILE));
    let list = sessions::list()?;

    if fs::read_to_string(&path).is_ok_and(|stored| stored == list) {
        return Ok(());
    }
    apply::write_public(&path, &list)
}

fn sync_routes(machine: &ServiceMachineState) -> Result<()> {
    if machine.update_routes(clock::now())? {
        tracing::info!(suffixes = %machine.read_route_table()?.suffixes().join(" "), "routes updated");
    }
    Ok(())
}
