//! `djdns page carry-over`: moves this machine's services, agents and settings to another page.

use crate::json::contract::prints;
use clap::Args;
use djdns_api::{
    carry_over::PageBoundItem, draft::PageSelector, text::carry_over::describe_bound_item,
};
use djdns_base::id::Id;
use djdns_client::Result;
use schemars::JsonSchema;
use serde::Serialize;

use crate::{args, context::CommandContext, output};

#[derive(Serialize, JsonSchema)]
pub(crate) struct CarryOverJson {
    old: Id,
    new: Id,
    moved: Vec<String>,
    left: Vec<String>,
}

/// Move this machine's services and agents to a page's successor.
///
/// Shared services, agents, published sites, copies of music and the follow settings belong to one page. This command moves
/// them from OLD to NEW. Afterwards only the members of NEW have access. It changes no trust, and can be repeated.
///
/// Changing to a successor does this by itself. The command is for a successor that a parent's link has brought, and for
/// going back. `djdns status` prints it when it is needed.
#[derive(Args)]
#[command(after_help = "EXAMPLE\n  djdns page carry-over 3fa2c1d0 ff.ct")]
#[command(add = prints::<CarryOverJson>())]
pub(crate) struct CarryOverCommand {
    /// The replaced page: the first digits of its id, or its name after a renaming
    #[arg(value_name = "OLD", value_parser = args::parse_page_selector)]
    old: PageSelector,
    /// The page in use: its name, or the first digits of its id
    #[arg(value_name = "NEW", value_parser = args::parse_page_selector)]
    new: PageSelector,
}

impl CarryOverCommand {
    pub(crate) fn run(self, context: &mut CommandContext) -> Result<()> {
        let carried = context.carry_over_by_name(&self.old, &self.new)?;

        if context.json {
            let nouns = |bindings: &[PageBoundItem]| {
                bindings.iter().map(describe_bound_item).collect::<Vec<_>>()
            };
            return output::print_json(&CarryOverJson {
                old: carried.pages.old.id,
                new: carried.pages.new.id,
                moved: nouns(&carried.moved),
                left: nouns(&carried.left),
            });
        }

        if carried.moved.is_empty() {
            context.show_note("this machine has nothing to move");
        }
        context.show_carried_over(&carried);
        Ok(())
    }
}
