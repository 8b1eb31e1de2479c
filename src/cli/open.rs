//! `djdns open`: a site in a browser, or the console, which signs with the user's keys.

use std::{net::Ipv4Addr, sync::Arc};

use crate::json::contract::prints;
use clap::Args;
use djdns_api::problem::BindFailure;
use djdns_base::util::message::{message, step};
use djdns_client::{ClientError, Result, parse, secrets::SecretKind};
use djdns_console::server::ConsoleSite;
use djdns_http::{Admits, Http, RunningServer};
use djdns_os::{browser, browser::LocalhostSupport, clock, process::start_browser};
use djdns_page::name::Name;
use schemars::JsonSchema;
use serde::Serialize;

use super::{context::CommandContext, hooks::CliFeature, output, secret_output::SecretOutput};
use crate::limits::{CONSOLE_IDLE, CONSOLE_REQUEST_TIME};

#[derive(Serialize, JsonSchema)]
pub(crate) struct OpenJson {
    /// The site. `null` for the console, whose address works only once.
    name: Option<Name>,
    url: String,
}

/// Open the console, a site or a service in a browser.
///
/// With a name, it opens that site or service at the running daemon's gateway, which needs no root and no set-up.
/// `djdns open djdns` opens a list of these names.
///
/// Without a name, it opens the console, even if no daemon is running yet. The console lets you found or join a club, shows pages,
/// proposals, peers and music, and lets you vote and propose with your keys. The equivalent command is shown next to each button.
/// Only your browser can use the console, and only while this command runs. The
/// command ends with Ctrl-C, or half an hour after the browser's last request.
#[derive(Args, Default)]
#[command(after_help = "EXAMPLE\n  djdns open --print")]
#[command(add = prints::<OpenJson>())]
pub(crate) struct OpenCommand {
    /// The name of a site or a service, such as www.ourclub
    #[arg(value_parser = parse::parse_name_or_url)]
    name: Option<Name>,
    /// Print the address instead of starting a browser. The console's address works only once
    #[arg(long)]
    print: bool,
    /// The console's port on 127.0.0.1, for example to forward it with `ssh -L` [default: any free port]
    #[arg(long, value_name = "PORT", conflicts_with = "name")]
    port: Option<u16>,
    /// Whether the user has no terminal that could show the address.
    #[arg(skip)]
    needs_browser: bool,
}

impl OpenCommand {
    /// Opens the console for a user without a terminal.
    pub(super) fn from_menu() -> OpenCommand {
        OpenCommand { needs_browser: true, ..OpenCommand::default() }
    }

    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        if let Some(name) = &self.name {
            let url = context.ask_features::<dyn CliFeature, _>(|feature, client| {
                feature.web_url(client, name)
            })?;
            let url = url.ok_or_else(|| ClientError::refused("this program serves no sites"))?;
            if let Some(web) = context.find_web_target(name)?.filter(|web| web.trouble().is_some())
            {
                context.warn(web.lines(&name.to_host()));
            }
            if context.json {
                return output::print_json(&OpenJson { name: Some(name.clone()), url });
            }
            return self.open_site(context, name, &url);
        }
        context.allow_creating_default_dir()?;
        // Fails early if there is neither a daemon nor a data directory.
        context.node_status()?;
        context.disconnect();
        let http = self.bind_console_socket()?;
        let site = Arc::new(ConsoleSite::new(&context.factory()));
        let serving = RunningServer::start_on_own_runtime(|runtime| {
            let admits: Admits = Arc::new(|client| client.is_loopback());
            http.serve_site(runtime, site.clone(), admits, CONSOLE_REQUEST_TIME)
        });
        let serving = serving
            .map_err(|error| ClientError::refused(format!("the console cannot start: {error}")))?;
        let address = format!("http://{}/{}", serving.address(), site.login_path());
        if context.json {
            let report = OpenJson { name: None, url: address };
            SecretOutput::open(SecretKind::ConsoleAddress).print_json(&report)?;
        } else if !self.try_browser(context, &address)? {
            SecretOutput::open(SecretKind::ConsoleAddress).print(&format!("{address}\n"))?;
        }
        context.show_note("the console is open until you press Ctrl-C");
        while site.idle_time() < CONSOLE_IDLE {
            clock::pause(CONSOLE_IDLE.saturating_sub(site.idle_time()));
        }
        site.discard_uploads();
        context.show_note("the console was closed because no browser used it");
        Ok(())
    }

    /// Binds the console's socket. A chosen port that is taken is an error: a tunnel to it would lead to another program.
    fn bind_console_socket(&self) -> Result<Http> {
        let address = (Ipv4Addr::LOCALHOST, self.port.unwrap_or(0)).into();

        Http::bind(address).map_err(|error| {
            ClientError::refused(match self.port {
                Some(_) => {
                    message!("the console cannot listen: {}", BindFailure::for_tcp(address, &error))
                        .step(step!("Choose another port with " {"--port"}))
                }
                None => message!("the console cannot listen on 127.0.0.1: {error}"),
            })
        })
    }

    /// Opens a site in a browser that finds it, or says what to do. `url` has a name below `localhost`.
    fn open_site(&self, context: &mut CommandContext, name: &Name, url: &str) -> Result<()> {
        let finds =
            if self.print { LocalhostSupport::Yes } else { browser::default_finds_localhost() };
        let https = if finds == LocalhostSupport::Yes {
            None
        } else {
            context.ask_features::<dyn CliFeature, _>(|feature, client| {
                feature.https_url(client, name)
            })?
        };
        context.disconnect();
        if let Some(https) = https {
            return self.open_or_print_url(context, &https).map(drop);
        }
        if finds == LocalhostSupport::No {
            let other = browser::open_in_alternative_browser(url);
            context.show_note(describe_safari_workaround(name, other));
            return if other.is_some() { Ok(()) } else { output::print(&format!("{url}\n")) };
        }
        if self.open_or_print_url(context, url)? && finds == LocalhostSupport::Unknown {
            context.show_note(format!(
                "note: if the browser does not find the name, open {url} in Firefox or Chrome"
            ));
        }
        Ok(())
    }

    /// Opens an address in the browser, or else prints it. Returns whether a browser was started.
    fn open_or_print_url(&self, context: &CommandContext, address: &str) -> Result<bool> {
        if self.try_browser(context, address)? {
            return Ok(true);
        }
        output::print(&format!("{address}\n")).map(|()| false)
    }

    /// Opens an address in the browser. Returns false if the address has to be printed.
    fn try_browser(&self, context: &CommandContext, address: &str) -> Result<bool> {
        if !self.print {
            if start_browser(address) {
                return Ok(true);
            }
            if self.needs_browser {
                return Err(ClientError::refused(
                    message!("no browser could be started")
                        .step(step!("Install xdg-utils and a browser, or run " ["djdns open"] " in a terminal")),
                ));
            }
            context.show_note(
                "no browser could be started. Open this address in a browser on this machine:",
            );
        }
        Ok(false)
    }
}

/// What to do if Safari cannot open a name. `other` is the browser that has opened it instead.
fn describe_safari_workaround(name: &Name, other: Option<&str>) -> String {
    let mut text = "Safari does not find names below localhost before macOS 26\n".to_owned();
    let host = name.to_host();
    // The introduction has no other name.
    if let Some(label) = host.rsplit('.').next().filter(|_| host != "djdns") {
        text +=
            &format!("To use Safari, run `djdns system enable` and `djdns system https {label}`\n");
    }
    text + &other.map_or("Open this address in Firefox or Chrome:".to_owned(), |other| {
        format!("{other} has opened the address")
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_user_of_safari_learns_what_to_do() {
        let text = |name, other| describe_safari_workaround(&Name::parse(name).unwrap(), other);
        assert!(
            text("www.ourclub", None)
                .ends_with("https ourclub`\nOpen this address in Firefox or Chrome:")
        );
        assert!(text("djdns", Some("Edge")).ends_with("macOS 26\nEdge has opened the address"));
    }
}
