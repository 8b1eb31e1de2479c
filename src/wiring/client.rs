//! What features add to the actions of the client.

use std::{net::SocketAddr, path::Path};

use djdns_page::name::Name;

use crate::{
    api::{
        grants::{AccessGrant, GrantHolder, GrantedRight},
        problem::Problem,
        uninstall::InstalledItemKind,
    },
    client::{
        Client, Result, SystemOptions, SystemState,
        hooks::{ClientHooks, ClubUrlFn, SystemInstalledItem},
        status::StatusHooks,
    },
    features::{
        gateway, gateway::api::https::HttpsReport, services::client::forward::ServiceHooks, sites,
        system,
    },
    hooks::Features,
};

impl ClientHooks for Features {
    fn backup_paths(data_dir: &Path) -> Vec<String> {
        sites::store::backup_paths(data_dir)
    }

    fn check_may_serve(data_dir: &Path) -> Result<()> {
        system::client::check_no_service_for_data_dir(data_dir)
    }

    fn restart_service(client: &mut Client, program: &Path) -> Result<bool> {
        system::client::restart_service(client, program)
    }

    fn is_nameserver(data_dir: &Path) -> bool {
        system::client::problem::is_set_up(data_dir)
    }

    fn find_resolver_problem(data_dir: &Path, name: &Name, is_page: bool) -> Option<Problem> {
        system::client::problem::diagnose_name(data_dir, name, is_page)
    }

    fn machine_problems(data_dir: &Path) -> Option<Problem> {
        system::client::problem::find_worst_problem(data_dir)
    }

    fn revoke_local_grant(client: &mut Client, grant: &AccessGrant) -> Result<bool> {
        match (&grant.right, grant.holder) {
            (GrantedRight::Gateway { service, .. }, GrantHolder::Node(node)) => {
                client.revoke_gateway(service, &node)?;
            }
            (GrantedRight::AgentTasks { agent }, GrantHolder::Key(key)) => {
                client.remove_allowed_sender(agent, &key)?;
            }
            _ => return Ok(false),
        }
        Ok(true)
    }

    fn club_links(client: &mut Client) -> Result<ClubUrlFn> {
        let scope = client.gateway_scope()?;
        Ok(Box::new(move |club| {
            let scope = scope.as_ref().filter(|scope| scope.pages.contains(club))?;
            Some(gateway::public::start_page_url(&scope.domain))
        }))
    }

    fn has_https(client: &mut Client) -> Result<bool> {
        client.has_https()
    }

    fn system_items(client: &Client, options: &SystemOptions) -> Result<Vec<SystemInstalledItem>> {
        let status = client.system_status(options)?;

        let mut items = Vec::new();
        if status.state != SystemState::Off || status.service.is_some() {
            let data_dir = status.service.map(|service| service.data_dir);
            items.push(SystemInstalledItem {
                kind: InstalledItemKind::Nameserver,
                data_dir,
                dns: status.addresses,
            });
        }
        if let Some(https) = status.https {
            let data_dir = Some(https.data_dir);
            items.push(SystemInstalledItem {
                kind: InstalledItemKind::HttpsRoot,
                data_dir,
                dns: Vec::new(),
            });
        }
        Ok(items)
    }

    fn remove_system_items(client: &Client, options: &SystemOptions) -> Result<()> {
        client.system_uninstall(options).map(drop)
    }
}

impl ServiceHooks for Features {
    fn is_service(client: &mut Client, name: &Name) -> Result<bool> {
        Ok(client.web_links()?.iter().any(|link| link.is_service && link.name == *name))
    }

    fn is_web_host(client: &mut Client, host: &str) -> Result<bool> {
        Ok(client.web_links()?.iter().any(|link| link.name.to_host() == host))
    }
}

impl StatusHooks for Features {
    fn web_address(client: &mut Client) -> Result<Option<SocketAddr>> {
        client.gateway_address()
    }

    fn https_report(client: &mut Client) -> Result<Option<HttpsReport>> {
        client.https_report()
    }
}
