//! The arguments that name a label and the page to link there.

use clap::Args;
use djdns_client::{Change, Name, links::is_invitation, parse};

#[derive(Args)]
pub(crate) struct SubpageArgs {
    /// One label, directly below the page
    label: String,
    /// The subpage's id, or an invitation to it. If the page is on this machine, its name or six digits are enough
    #[arg(value_name = "PAGE-ID", value_parser = parse_subpage)]
    subpage: String,
    /// The further words of an invitation without quotes
    #[arg(hide = true)]
    rest: Vec<String>,
}

fn parse_subpage(text: &str) -> Result<String, String> {
    match parse::parse_id_prefix(text) {
        Err(_) if is_invitation(text) || Name::parse(text).is_ok() => Ok(text.to_owned()),
        digits => digits,
    }
}

impl SubpageArgs {
    pub(crate) fn into_link_change(self) -> Change {
        Change::Link { subpage: self.subpage_text(), label: self.label }
    }

    pub(crate) fn into_relink_change(self) -> Change {
        Change::Relink { subpage: self.subpage_text(), label: self.label }
    }

    fn subpage_text(&self) -> String {
        self.rest.iter().fold(self.subpage.clone(), |text, word| text + " " + word)
    }
}
