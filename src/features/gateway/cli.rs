//! `djdns gateway`: checks the public gateway, and prints the configuration of the programs around it.

pub(crate) mod pass;

use clap::{Args, Subcommand};
use djdns_api::features::services::share::AdmittedGateway;
use djdns_cli::json::contract::prints;
use djdns_cli::{context::CommandContext, output};
use djdns_client::{ClientError, Result};
use schemars::JsonSchema;
use serde::Serialize;

use super::{
    api::public::{SetupCheckResult, SetupCheckSeverity, SetupError},
    text::public::{format_caddyfile, format_dns_records},
};
use crate::client::check::{check_gateway, find_public_ip, public_gateway_report};

/// Check this machine's public gateway, which serves a club to phones and guests.
///
/// With a section [gateway] in its configuration, the daemon serves the sites of some pages below a domain of the internet, as in
/// `https://www.ourclub.club.example/`. Caddy runs in front of it, and gets the certificates. This command checks the daemon, DNS,
/// Caddy, the certificate and the pages. It then prints the DNS records, the Caddyfile, and the option with which a member admits
/// this gateway to a service.
#[derive(Args)]
#[command(
    after_help = "EXAMPLE\n  djdns gateway\n  djdns gateway --caddyfile",
    args_conflicts_with_subcommands = true
)]
#[command(add = prints::<SetupReportJson>())]
pub(crate) struct GatewayCommand {
    /// Print only the Caddyfile, and check nothing
    #[arg(long)]
    caddyfile: bool,
    #[command(subcommand)]
    action: Option<GatewaySubcommand>,
}

#[derive(Subcommand)]
enum GatewaySubcommand {
    Pass(pass::PassCommand),
}

/// The JSON output.
#[derive(Serialize, JsonSchema)]
pub(crate) struct SetupReportJson {
    url: String,
    works: bool,
    steps: Vec<CheckStepJson>,
    /// The URLs of the sites, and of the services.
    sites: Vec<String>,
    services: Vec<String>,
    records: [String; 2],
    caddyfile: String,
    /// The value of `djdns share --gateway`.
    gateway: String,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct CheckStepJson {
    step: &'static str,
    result: SetupCheckSeverity,
    message: String,
}

impl CheckStepJson {
    fn to_line(&self) -> String {
        let result = match self.result {
            SetupCheckSeverity::Ok => "ok",
            SetupCheckSeverity::Warning => "warning",
            SetupCheckSeverity::Failed => "failed",
        };
        let message = self.message.replace('\n', &format!("\n{:22}", ""));
        format!("{result:9}{:13}{message}\n", self.step)
    }
}

impl GatewayCommand {
    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        if let Some(GatewaySubcommand::Pass(pass)) = self.action {
            return pass.run(context);
        }
        let report = public_gateway_report(context)?;
        let settings = &report.settings;
        if self.caddyfile {
            return output::print(&format_caddyfile(settings));
        }
        let address = find_public_ip(context);
        let is_json = context.json;
        let mut steps = Vec::new();
        check_gateway(context, &report, &mut |finding: SetupCheckResult| {
            let step = CheckStepJson {
                step: finding.step_name(),
                result: finding.severity(),
                message: finding.to_string(),
            };
            if !is_json {
                // A failure of the output shows again below.
                let _ = output::print(&step.to_line());
            }
            steps.push(step);
        })?;
        let pages = || report.pages.iter();
        let setup = SetupReportJson {
            url: settings.start_page_url(),
            works: steps.iter().all(|step| step.result != SetupCheckSeverity::Failed),
            steps,
            sites: pages()
                .flat_map(|page| &page.sites)
                .map(|name| settings.url_for_name(name))
                .collect(),
            services: pages()
                .flat_map(|page| &page.services)
                .map(|name| settings.url_for_name(name))
                .collect(),
            records: format_dns_records(settings, address),
            caddyfile: format_caddyfile(settings),
            gateway: AdmittedGateway { domain: settings.domain.clone(), node: report.node }
                .to_string(),
        };
        if is_json {
            output::print_json(&setup)?;
        } else {
            output::print(&setup.to_text())?;
        }
        if setup.works { Ok(()) } else { Err(ClientError::refused(SetupError::Incomplete)) }
    }
}

impl SetupReportJson {
    fn to_text(&self) -> String {
        let urls = [&self.url].into_iter().chain(&self.sites).chain(&self.services);
        let sections = [
            ("Addresses", urls.map(String::as_str).collect::<Vec<_>>().join("\n")),
            ("DNS records", self.records.join("\n")),
            ("Caddyfile", self.caddyfile.clone()),
            (
                "A service opens here only if its sharer admits this gateway",
                format!("djdns share PORT --at NAME --gateway {}", self.gateway),
            ),
        ];
        let mut text = String::new();
        for (title, content) in sections {
            text += &format!("\n{title}:\n");
            text.extend(
                content.lines().map(|line| format!("    {line}").trim_end().to_owned() + "\n"),
            );
        }
        text
    }
}
