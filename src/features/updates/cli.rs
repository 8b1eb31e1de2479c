//! `djdns name secret`, `secrets` and `revoke`: the secrets with which programs update a claimed name (U2).

use std::{
    collections::BTreeMap,
    net::{Ipv4Addr, SocketAddr},
};

use clap::Args;
use djdns_api::grants::StoredAccess;
use djdns_base::{time::date, util::plural::join_displayed};
use djdns_cli::json::contract::prints;
use djdns_cli::{
    args, context::CommandContext, output, output::TerminalStyle, secret_output::SecretOutput,
    table, table::TextTable,
};
use djdns_client::{Name, RecordType, Result, secrets::SecretKind};
use djdns_os::interfaces::default_routes;
use recipes::DaemonEndpoints;
use schemars::JsonSchema;
use serde::Serialize;

use super::api::{NewSecret, UpdateSecret};
use crate::client::{create_secret, list_secrets, revoke_secret};

mod recipes;

/// Create a secret with which a router or a program updates a claimed name.
///
/// The secret may change NAME and the names below it, by RFC 2136 on the DNS port and by dyndns2 on the HTTP port. It is
/// shown only once, with lines to paste for nsupdate, ddclient, a router, lego, certbot and octoDNS.
#[derive(Args)]
#[command(
    after_help = "EXAMPLE\n  djdns name claim --page homelab\n  djdns name secret nas.homelab --types A,AAAA\n  djdns name secret _acme-challenge.nas.homelab --types TXT"
)]
#[command(add = prints::<NewSecretJson>())]
pub(crate) struct CreateSecretCommand {
    /// A name that this machine has claimed, or a name below it
    #[arg(value_name = "NAME", value_parser = args::parse_name)]
    name: Name,
    /// The record types that the secret may change, such as A,AAAA. Default: all types
    #[arg(long, value_name = "TYPES", value_delimiter = ',')]
    types: Vec<RecordType>,
}

/// List the secrets for updates, and what each may change.
#[derive(Args)]
#[command(after_help = "EXAMPLE\n  djdns name secrets")]
#[command(add = prints::<Vec<UpdateSecretJson>>())]
pub(crate) struct ListSecretsCommand {}

/// Revoke a secret. The records that were set with it stay.
#[derive(Args)]
#[command(after_help = "EXAMPLE\n  djdns name revoke nas-3f9a21")]
#[command(add = prints::<UpdateSecretJson>())]
pub(crate) struct RevokeSecretCommand {
    /// The id that `djdns name secrets` shows
    #[arg(value_name = "ID")]
    id: String,
}

/// An [`UpdateSecret`] in JSON.
#[derive(Serialize, JsonSchema)]
pub(crate) struct UpdateSecretJson<'a> {
    id: &'a str,
    name: String,
    zone: String,
    page_id: String,
    /// Empty: all types.
    types: Vec<String>,
    created: u64,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct NewSecretJson<'a> {
    #[serde(flatten)]
    grant: UpdateSecretJson<'a>,
    secret: &'a str,
    algorithm: &'static str,
    dns: SocketAddr,
    http: Option<SocketAddr>,
    /// The lines to paste, by client.
    clients: BTreeMap<&'static str, &'a str>,
}

impl CreateSecretCommand {
    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        // The secret is shown only once, so nothing may fail after it is created.
        let config = context.config()?;
        let new = create_secret(context, &self.name, &self.types)?;
        let is_running = !new.dns.is_empty();
        let dns = new.dns.iter().chain(&config.dns).next().copied();
        let [route, _] = default_routes();
        let places = DaemonEndpoints {
            dns: dns.unwrap_or((Ipv4Addr::LOCALHOST, 53).into()),
            http: if is_running { new.http } else { config.http.unwrap_or_default().address() },
            lan: route.and_then(|route| route.source),
            router: route.and_then(|route| route.gateway),
            config: config.file.clone(),
        };
        let recipes = recipes::build_recipes(&new, &places);
        if !is_running {
            context.show_note("no daemon is running, so the addresses come from the configuration");
        }
        if !new.is_served {
            context.show_note(format!(
                "updates are refused until the claim of {} is granted",
                new.grant.zone
            ));
        }
        let out = SecretOutput::open(SecretKind::UpdateSecret);
        if context.json {
            return out.print_json(&NewSecretJson {
                grant: secret_to_json(&new.grant),
                secret: &new.secret,
                algorithm: recipes::TSIG_ALGORITHM,
                dns: recipes::address_for_this_machine(places.dns),
                http: places.http.map(recipes::address_for_this_machine),
                clients: recipes
                    .iter()
                    .map(|recipe| (recipe.client, recipe.lines.as_str()))
                    .collect(),
            });
        }
        let sections =
            recipes.iter().map(|recipe| format!("\n# {}\n{}", recipe.heading, recipe.lines));
        out.print(&(format_new_secret(&new) + &sections.collect::<String>()))
    }
}

impl ListSecretsCommand {
    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        let secrets = list_secrets(context)?;
        context.note_unconfirmed(&|access| matches!(access, StoredAccess::Secret { .. }))?;
        if context.json {
            return output::print_json(&secrets.iter().map(secret_to_json).collect::<Vec<_>>());
        }
        if secrets.is_empty() {
            return output::print("There are no secrets. `djdns name secret NAME` creates one.\n");
        }
        let mut rows = TextTable::new(["ID", "NAME", "TYPES", "CREATED"]);
        for secret in &secrets {
            let name = secret.name.to_string();
            let created = date(secret.created);
            rows.add_row(
                [secret.id.clone(), name, format_record_types(secret), created]
                    .map(table::text_cell),
            );
        }
        output::print(&rows.render(TerminalStyle::for_stdout()))
    }
}

impl RevokeSecretCommand {
    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        let revoked = revoke_secret(context, &self.id)?;
        if context.json {
            return output::print_json(&secret_to_json(&revoked));
        }
        output::print(&format!("Revoked the secret {} for {}\n", revoked.id, revoked.name))
    }
}

fn format_new_secret(NewSecret { grant, secret, .. }: &NewSecret) -> String {
    format!(
        "This secret may change {} records of {} and the names below it.\n  \
         id      {id}\n  secret  {secret}\n\
         The secret is shown only now. To revoke it: `djdns name revoke {id}`\n",
        format_record_types(grant),
        recipes::format_host(&grant.name),
        id = grant.id
    )
}

fn format_record_types(secret: &UpdateSecret) -> String {
    match &secret.types[..] {
        [] => "all".to_owned(),
        types => join_displayed(types, ","),
    }
}

fn secret_to_json(secret: &UpdateSecret) -> UpdateSecretJson<'_> {
    UpdateSecretJson {
        id: &secret.id,
        name: secret.name.to_string(),
        zone: secret.zone.to_string(),
        page_id: secret.page.to_string(),
        types: secret.types.iter().map(ToString::to_string).collect(),
        created: secret.created,
    }
}
