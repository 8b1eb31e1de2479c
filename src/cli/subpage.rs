//! The arguments that name a label and the page to link there.

use clap::Args;

use crate::client::{Change, links::is_invitation, parse};

#[derive(Args)]
pub struct SubpageArgs {
    /// One label, directly below the page
    label: String,
    /// The subpage's id, or an invitation to it. Six or more digits are enough if the page is on this machine
    #[arg(value_name = "PAGE-ID", value_parser = id_or_invitation)]
    subpage: String,
    /// The further words of an invitation without quotes
    #[arg(hide = true)]
    rest: Vec<String>,
}

fn id_or_invitation(text: &str) -> Result<String, String> {
    if is_invitation(text) { Ok(text.to_owned()) } else { parse::prefix(text) }
}

impl SubpageArgs {
    pub fn link(self) -> Change {
        Change::Link { subpage: self.text(), label: self.label }
    }

    pub fn relink(self) -> Change {
        Change::Relink { subpage: self.text(), label: self.label }
    }

    fn text(&self) -> String {
        self.rest.iter().fold(self.subpage.clone(), |text, word| text + " " + word)
    }
}
