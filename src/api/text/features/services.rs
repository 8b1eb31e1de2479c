//! The sentences for the problems of shared services.

pub mod visit;

use djdns_base::util::message::{Message, message};
use djdns_page::name::Name;

use crate::{
    features::services::{ShareEnd, share::Share},
    text::shell_word::{quote_page_name, shell_quote},
};

impl Share {
    /// The command that shares this service.
    #[doc(hidden)]
    pub fn to_command_line(&self) -> String {
        let target = self
            .proxy
            .as_ref()
            .map_or_else(|| self.port.to_string(), |proxy| shell_quote(&proxy.url));
        let mut words = vec![format!("djdns share {target} --at {}", quote_page_name(&self.name))];
        words.extend(self.command_options());
        words.join(" ")
    }

    /// The options of that command, each with its value.
    fn command_options(&self) -> Vec<String> {
        let mut options = Vec::new();
        if let Some(proxy) = &self.proxy {
            for (option, value) in [("host", &proxy.host), ("pin", &proxy.pin)] {
                options.extend(
                    value.as_ref().map(|value| format!("--{option} {}", shell_quote(value))),
                );
            }
            if proxy.omits_forwarding {
                options.push("--no-forwarded-headers".to_owned());
            }
        }
        if self.is_unchecked {
            options.push("--no-check".to_owned());
        }
        if self.is_public {
            options.push("--public".to_owned());
        }
        if self.club.is_some() {
            options.push("--club".to_owned());
        }
        for origin in &self.allowed_origins {
            options.push(format!("--allow-origin {}", quote_page_name(origin)));
        }
        for gateway in &self.gateways {
            options.push(format!("--gateway {gateway}"));
        }
        options
    }

    /// The note about the options of `old` that this share lacks, if there are any.
    #[doc(hidden)]
    pub fn describe_dropped_options(&self, old: &Share) -> Option<String> {
        let mut dropped = old.clone();
        if let Some(proxy) = &mut dropped.proxy {
            // A pin belongs to its URL, and a new host replaces the old host.
            proxy.pin = None;
            if self.proxy.as_ref().is_some_and(|new| new.host.is_some()) {
                proxy.host = None;
            }
        }

        let kept = self.command_options();
        let mut options = dropped.command_options();
        options.retain(|option| !kept.contains(option));
        if options.is_empty() {
            return None;
        }
        Some(format!(
            "note: sharing again replaces all options, so this share no longer has: {}\n\
             To keep an option, run the command again with it",
            options.join(" ")
        ))
    }

    /// "port 8096", or the URL.
    #[doc(hidden)]
    pub fn describe_port_or_url(&self) -> String {
        self.proxy
            .as_ref()
            .map_or_else(|| format!("port {}", self.port), |proxy| proxy.url.to_string())
    }
}

impl ShareEnd {
    pub fn describe(self, service: &Name) -> String {
        let cause = match self {
            ShareEnd::Withdrawn => "its owner took the name back",
            ShareEnd::NameRemoved => "the club removed the name",
            ShareEnd::NotProposed => "the proposal of the name was given up",
            ShareEnd::HistoryMissing => "this machine missed changes of the name",
        };
        format!("{} is no longer shared, because {cause}", quote_page_name(service))
    }
}

pub fn djdns_port_advice(port: u16) -> Message {
    message!("port {port} belongs to djdns itself, and cannot be shared"; "Visitors would get the rights of this machine's users")
        .step("Give the port of another program")
        .joined(". ")
}
