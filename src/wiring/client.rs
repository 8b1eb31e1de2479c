//! What features add to the actions of the client.

use std::path::Path;

use crate::{
    api::problem::Problem,
    client::{
        Client, Result,
        hooks::{ClientHooks, ClubLinks},
    },
    features::{gateway, services::client::forward::ServiceHooks, system},
    hooks::Features,
    page::name::Name,
};

impl ClientHooks for Features {
    fn check_may_serve(data_dir: &Path) -> Result<()> {
        system::client::service::check_not_served(data_dir)
    }

    fn restart_service(client: &mut Client, program: &Path) -> Result<bool> {
        system::client::service::restart(client, program)
    }

    fn machine_problems(data_dir: &Path) -> Option<Problem> {
        system::client::service::problem(data_dir)
    }

    fn club_links(client: &mut Client) -> Result<ClubLinks> {
        let scope = client.gateway_scope()?;
        Ok(Box::new(move |club| {
            let scope = scope.as_ref().filter(|scope| scope.pages.contains(club))?;
            Some(gateway::public::start_url(&scope.domain))
        }))
    }
}

impl ServiceHooks for Features {
    fn is_service(client: &mut Client, name: &Name) -> Result<bool> {
        let host = name.to_host();
        Ok(client.web_links()?.iter().any(|link| link.is_service && link.host == host))
    }

    fn is_web_host(client: &mut Client, host: &str) -> Result<bool> {
        Ok(client.web_links()?.iter().any(|link| link.host == host))
    }
}
