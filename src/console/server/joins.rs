//! Completes the requests to join that were made in the console: fetches the page, waits for the admission, and hosts the page.
//!
//! The requests are in the client's reminders, so the next `djdns open` resumes them. No passphrase is kept: with an encrypted
//! key, the last step needs another form.

use std::{
    collections::HashMap,
    sync::{Arc, Mutex},
    thread,
};

use djdns_base::util::{message::Message, mutex::lock};
use djdns_client::{
    Client, ClientError, ErrorKind, Id, JoinRequest, Result, dht_entry,
    founding::{newcomer::POLL_INTERVAL, reminders::JoinReminder},
    session::ClientFactory,
};
use djdns_os::clock;

use crate::PendingJoin;

/// The requests that are in progress. Clones share their state.
#[derive(Clone)]
pub(crate) struct JoinWorkers {
    clients: ClientFactory,
    /// By petition.
    states: Arc<Mutex<HashMap<Id, JoinWorkerState>>>,
}

#[derive(Clone)]
enum JoinWorkerState {
    /// A thread works on the request. It has yet to trust the page of `invitation`.
    Running {
        invitation: Option<String>,
    },
    Failed(Message),
}

impl JoinWorkers {
    pub(crate) fn new(clients: &ClientFactory) -> JoinWorkers {
        JoinWorkers { clients: clients.clone(), states: Arc::default() }
    }

    /// Starts a thread for each remembered request that has none. The page of `invitation` is trusted and fetched first.
    pub(crate) fn resume_pending_joins(&self, invitation: Option<(Id, String)>) {
        let reminders = self.clients.create().read_join_reminders();
        let mut states = lock(&self.states);
        states.retain(|id, state| {
            matches!(state, JoinWorkerState::Running { .. })
                || reminders.iter().any(|row| row.console_petition == Some(*id))
        });
        for row in reminders {
            let Some(petition) = row.console_petition else { continue };
            let line = invitation.as_ref().filter(|(page, _)| *page == row.page);
            let line = line.map(|(_, line)| line.clone());
            match states.get_mut(&petition) {
                Some(_) if line.is_none() => {}
                // A request that is cancelled and repeated within a second has the same id, but its page is no longer trusted.
                Some(JoinWorkerState::Running { invitation }) => *invitation = line,
                _ => {
                    let joins = self.clone();
                    let builder = thread::Builder::new();
                    let state = match builder
                        .name("join".into())
                        .spawn(move || joins.run_join_thread(&row, petition))
                    {
                        Ok(_) => JoinWorkerState::Running { invitation: line },
                        Err(error) => JoinWorkerState::Failed(error.to_string().into()),
                    };
                    states.insert(petition, state);
                }
            }
        }
    }

    /// The requests whose pages this machine does not host yet.
    pub(crate) fn pending_joins(&self, client: &mut Client) -> Vec<PendingJoin> {
        // This removes the completed requests. If it fails, the view reports why.
        let _ = client.pages_to_host();
        let states = lock(&self.states).clone();
        let rows = client.read_join_reminders();
        let pending = |row: JoinReminder| {
            let state = row.console_petition.and_then(|petition| states.get(&petition));
            Some(PendingJoin {
                page: row.page.to_string(),
                name: row.name?.to_string(),
                key: row.key,
                taken_name: client.find_unsent_join_request(row.page).map(|(_, name)| name),
                is_automatic: matches!(state, Some(JoinWorkerState::Running { .. })),
                failure: match state {
                    Some(JoinWorkerState::Failed(error)) => Some(error.clone()),
                    _ => None,
                },
            })
        };
        rows.into_iter().filter_map(pending).collect()
    }

    /// The thread of a request.
    fn run_join_thread(&self, row: &JoinReminder, petition: Id) {
        loop {
            let outcome = self.complete_join(row, petition);
            let mut states = lock(&self.states);
            if !matches!(
                states.get(&petition),
                Some(JoinWorkerState::Running { invitation: Some(_) })
            ) {
                match outcome {
                    Ok(()) => states.remove(&petition),
                    Err(error) => states.insert(petition, JoinWorkerState::Failed(error.message())),
                };
                return;
            }
        }
    }

    fn take_invitation(&self, petition: Id) -> Option<String> {
        match lock(&self.states).get_mut(&petition)? {
            JoinWorkerState::Running { invitation } => invitation.take(),
            JoinWorkerState::Failed(_) => None,
        }
    }

    /// Returns when the page is hosted, the user has cancelled the request, or hosting needs a passphrase.
    fn complete_join(&self, row: &JoinReminder, petition: Id) -> Result<()> {
        let mut client = self.clients.create();
        let request = JoinRequest { key: row.key, petition };
        for poll in 0..u32::MAX {
            if let Some(line) = self.take_invitation(petition) {
                trust_while_requested(&mut client, row.page, &line)?;
            }
            if client.read_join_reminders().iter().all(|row| row.console_petition != Some(petition))
            {
                break;
            }
            let hosted = client.is_admitted(row.page, &request, poll).and_then(|is_admitted| {
                is_admitted.then(|| host_unless_hosted(&mut client, row.page, &request)).transpose()
            });
            match hosted {
                Ok(Some(())) | Err(ClientError::PassphraseRequired { .. }) => break,
                Ok(None) => {}
                // The daemon may be restarting.
                Err(error) if error.kind() == ErrorKind::Unreachable => {}
                Err(error) => return Err(error),
            }
            clock::pause(POLL_INTERVAL);
        }
        Ok(())
    }
}

/// Trusts the page of an invitation, and withdraws the trust if the user has cancelled the request in the meantime.
fn trust_while_requested(client: &mut Client, page: Id, line: &str) -> Result<()> {
    let is_requested =
        |client: &Client| client.read_join_reminders().iter().any(|row| row.page == page);
    // The user may ask again while the trust is being withdrawn.
    while is_requested(client) {
        client.trust_and_start_fetch(line, false)?;
        if is_requested(client) {
            dht_entry::permit_dht(client, Some(page), true);
            break;
        }
        untrust_if_missing(client, page)?;
    }
    Ok(())
}

/// Hosts the page, unless the user has chosen a machine for it in the meantime, which may be another machine.
fn host_unless_hosted(client: &mut Client, page: Id, request: &JoinRequest) -> Result<()> {
    // Without a peer, a later view finishes the admission.
    let info = client.page_info(&page.to_string())?;
    if info.own_power < info.quorum && client.wait_for_synced_page(page).is_err() {
        return Ok(());
    }

    // This removes the requests whose pages are hosted.
    client.pages_to_host()?;
    let node = client.existing_node_key();
    let is_own_request = |row: &JoinReminder| {
        row.console_petition == Some(request.petition) && (row.node.is_none() || row.node == node)
    };
    if client.read_join_reminders().iter().any(is_own_request) {
        client.host_after_admission(page, request)?;
        // The request must end even if no tab is open, or a later console would host the page again.
        client.pages_to_host()?;
    }
    Ok(())
}

/// Withdraws the trust in a page that has not arrived. Returns false if the page is here.
pub(crate) fn untrust_if_missing(client: &mut Client, page: Id) -> Result<bool> {
    let is_missing = |error: &ClientError| error.kind() == ErrorKind::NotFound;
    match client.page_summary(&page.to_string()) {
        Err(error) if is_missing(&error) => {}
        found => return found.map(|_| false),
    }
    match client.forget_page_unchecked(&page.to_string(), true) {
        Err(error) if !is_missing(&error) => Err(error),
        _ => Ok(true),
    }
}
