//! `djdns demo`: starts the demonstration again.

use clap::Args;
use djdns_base::{id::Id, util::message::step};
use djdns_client::Result;
use schemars::JsonSchema;
use serde::Serialize;

use crate::{context::CommandContext, json::contract::prints, output};

/// Start the demonstration again.
///
/// The demonstration answers made-up names, such as mail.ct, until this machine founds or joins its first real page. After this
/// command it answers beside your own pages, until you run `djdns page forget . --untrust`.
///
/// Your earlier votes in it stay. Its pages that you have deleted are created again.
#[derive(Args)]
#[command(after_help = "EXAMPLE\n  djdns demo")]
#[command(add = prints::<DemoJson>())]
pub(crate) struct DemoCommand {
    /// Replace a real root page without asking
    #[arg(long)]
    replace: bool,
}

/// The JSON output.
#[derive(Serialize, JsonSchema)]
pub(crate) struct DemoJson {
    /// The demonstration's root page.
    page_id: Id,
    /// The root page until now, if it was another page.
    replaced: Option<Id>,
}

impl DemoCommand {
    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        let root = context.start_demonstration(self.replace)?;
        if context.json {
            return output::print_json(&DemoJson { page_id: root.page, replaced: root.replaced });
        }

        output::print("the demonstration answers its made-up names, such as brickwindows.ff.ct\n")?;
        context.show_note(match root.replaced {
            Some(before) => step!("To go back: "["djdns page join . {before}"]),
            None => step!("To stop it: "["djdns page forget . --untrust"]),
        });
        Ok(())
    }
}
