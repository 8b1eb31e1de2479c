//! `djdns page import`: imports a zone file as operations, or a bundle as a page.

use std::path::PathBuf;

use clap::Args;

use super::carry;
use crate::{
    api::{report::PageSummary, request::PageSelector},
    cli::{
        args,
        context::Context,
        propose::{self, Casting},
        zone,
    },
    client::{ApplyOptions, ProposeOptions, Result},
    page::{bundle, name::Name},
    text::shell_word::typed,
};

/// Import a zone file as proposals, or a bundle as a page.
///
/// A zone file (RFC 1035) is compared with the page. All differences are proposed as one batch, with
/// your vote, as by `djdns propose PAGE apply FILE`. Links to subpages stay. A bundle from `djdns page
/// export` is checked and added, as by `djdns page carry`.
#[derive(Args)]
#[command(
    after_help = "EXAMPLE\n  djdns page import ff.ct ff.ct.zone --as alice\n  djdns page import ct ct.bundle"
)]
pub struct Import {
    /// The page: its name, or the first digits of its id
    #[arg(value_name = "PAGE", value_parser = args::page)]
    page: PageSelector,
    /// The file; `-` is standard input
    file: PathBuf,
    /// Do not ask before deleting more than half of the page's names
    #[arg(long)]
    yes: bool,
    #[command(flatten)]
    casting: Casting,
}

impl Import {
    pub fn run(self, context: &mut Context) -> Result<()> {
        let bytes = zone::read(&self.file)?;
        if bundle::is_bundle(&bytes) {
            let imported = context.import_report(&bytes, Some(&self.page))?;
            return carry::report(context, &imported);
        }
        let propose = ProposeOptions { list_changes: !context.json, ..self.casting.options() };
        let options = ApplyOptions { propose, dry_run: false, yes: self.yes };
        propose::apply(context, &self.page, &self.file, &bytes, &options)
    }
}

/// The commands that make an unlinked page resolve.
pub fn hint(page: &PageSummary) -> Option<String> {
    let PageSummary { name, page_id, linked: false, .. } = page else { return None };
    let typed = |name: &str| typed(if name == "." { "." } else { name.trim_end_matches('.') });
    let join = format!("djdns page join {} {page_id}", typed(name));
    let above = Name::parse(name).ok().and_then(|name| {
        let above = name.parent()?;
        let label = name.relative_to(&above).ok()?;
        let (above, label) = (typed(&above.to_string()), typed(&label.to_string()));
        Some(format!("djdns propose {above} link {label} {page_id}"))
    });
    let link = above.map_or(String::new(), |link| {
        format!("\nTo make it resolve for all users of the parent page: {link}")
    });
    Some(format!("its names do not resolve yet\nTo use it on this machine: {join}{link}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unlinked_page_comes_with_a_hint() {
        let check = |name: &str, linked: bool, expect: Option<&str>| {
            let page = PageSummary { linked, ..PageSummary::example(name) };
            assert_eq!(hint(&page).as_deref(), expect, "{name}");
        };
        let begin = "its names do not resolve yet\nTo use it on this machine: ";
        check("a.ct.", true, None);
        check(".", false, Some(&format!("{begin}djdns page join . 5f0c")));
        let both = "djdns page join a.ct 5f0c\n\
         To make it resolve for all users of the parent page: djdns propose ct link a 5f0c";
        check("a.ct.", false, Some(&format!("{begin}{both}")));
        let both = "djdns page join ct 5f0c\n\
         To make it resolve for all users of the parent page: djdns propose . link ct 5f0c";
        check("ct.", false, Some(&format!("{begin}{both}")));
        let both = both.replace(" ct ", r" 'x\032y' ");
        check(r"x\032y.", false, Some(&format!("{begin}{both}")));
    }
}
