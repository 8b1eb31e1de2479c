//! Completes the requests to join that were made in the console: fetches the page, waits for the admission, and hosts the page.
//!
//! The requests are in the client's reminders, so the next `djdns open` resumes them. No passphrase is kept: with an encrypted
//! key, the last step needs another form.

use std::{
    collections::HashMap,
    sync::{Arc, Mutex},
    thread,
};

use crate::{
    client::{
        Client, ClientError, ErrorKind, Id, JoinRequest, Options, Result, dht_entry,
        founding::{newcomer::POLL_INTERVAL, reminders::Reminder},
    },
    console::PendingJoin,
    control::request::Request,
    mutex::lock,
    system,
};

/// The requests that are in progress. Clones share their state.
#[derive(Clone)]
pub struct Joins {
    options: Options,
    /// By petition: `None` while a thread works on the request, and the error after the request has failed.
    states: Arc<Mutex<HashMap<Id, Option<String>>>>,
}

impl Joins {
    pub fn new(options: &Options) -> Joins {
        Joins { options: options.clone(), states: Arc::default() }
    }

    /// Starts a thread for each remembered request that has none. The page of `invitation` is trusted and fetched first.
    pub fn resume(&self, invitation: Option<(Id, String)>) {
        let reminders = Client::new(self.options.clone()).reminders();
        let mut states = lock(&self.states);
        states.retain(|id, _| reminders.iter().any(|row| row.console_petition == Some(*id)));
        for row in reminders {
            let Some(petition) = row.console_petition else { continue };
            let line = invitation.as_ref().filter(|(page, _)| *page == row.page);
            let line = line.map(|(_, line)| line.clone());
            let has_thread = states.get(&petition).map(Option::is_none);
            if has_thread == Some(true) || (has_thread.is_some() && line.is_none()) {
                continue;
            }
            let joins = self.clone();
            let started = thread::Builder::new().name("join".to_owned()).spawn(move || {
                let outcome = joins.complete(&row, petition, line.as_deref());
                let mut states = lock(&joins.states);
                match outcome {
                    Ok(()) => states.remove(&petition),
                    Err(error) => states.insert(petition, Some(error.to_string())),
                };
            });
            states.insert(petition, started.err().map(|error| error.to_string()));
        }
    }

    /// The requests whose pages this machine does not host yet.
    pub fn pending(&self, client: &mut Client) -> Vec<PendingJoin> {
        // This removes the completed requests. If it fails, the view reports why.
        let _ = client.pages_to_host();
        let states = lock(&self.states).clone();
        let pending = |row: Reminder| {
            let state = row.console_petition.and_then(|petition| states.get(&petition));
            Some(PendingJoin {
                page: row.page.to_string(),
                name: row.name?.to_string(),
                key: row.key.to_string(),
                is_automatic: state.is_some_and(Option::is_none),
                failure: state.cloned().flatten(),
            })
        };
        client.reminders().into_iter().filter_map(pending).collect()
    }

    /// Returns when the page is hosted, the user has cancelled the request, or hosting needs a passphrase.
    fn complete(&self, row: &Reminder, petition: Id, line: Option<&str>) -> Result<()> {
        let mut client = Client::new(self.options.clone());
        if let Some(line) = line {
            client.begin_to_fetch(line, false)?;
            // The user may have cancelled before the page was trusted.
            if client.reminders().iter().all(|other| other.page != row.page) {
                return untrust_if_missing(&mut client, row.page).map(drop);
            }
            dht_entry::permit(&mut client, Some(row.page), true);
        }
        let request = JoinRequest { key: row.key, petition };
        for poll in 0..u32::MAX {
            if client.reminders().iter().all(|row| row.console_petition != Some(petition)) {
                break;
            }
            let hosted = client.is_admitted(row.page, &request, poll).and_then(|is_admitted| {
                is_admitted.then(|| host_once(&mut client, row.page, &request)).transpose()
            });
            match hosted {
                Ok(Some(())) | Err(ClientError::PassphraseRequired { .. }) => break,
                Ok(None) => {}
                // The daemon may be restarting.
                Err(error) if error.kind() == ErrorKind::Unreachable => client.disconnect(),
                Err(error) => return Err(error),
            }
            system::pause(POLL_INTERVAL);
        }
        Ok(())
    }
}

/// Hosts the page, unless the user has chosen a machine for it in the meantime, which may be another machine.
fn host_once(client: &mut Client, page: Id, request: &JoinRequest) -> Result<()> {
    // This removes the requests whose pages are hosted.
    client.pages_to_host()?;
    if client.reminders().iter().any(|row| row.console_petition == Some(request.petition)) {
        client.host_after_admission(page, request)?;
        // The request must end even if no tab is open, or a later console would host the page again.
        client.pages_to_host()?;
    }
    Ok(())
}

/// Withdraws the trust in a page that has not arrived. Returns false if the page is here.
pub fn untrust_if_missing(client: &mut Client, page: Id) -> Result<bool> {
    let is_missing = |error: &ClientError| error.kind() == ErrorKind::NotFound;
    match client.page_report(&page.to_string()) {
        Err(error) if is_missing(&error) => {}
        found => return found.map(|_| false),
    }
    match client.ask(Request::Forget { page: page.to_string(), untrust: true }) {
        Err(error) if !is_missing(&error) => Err(error),
        _ => Ok(true),
    }
}
