//! Offers the root page that a subpage's invitation names (T2).
//!
//! A root decides about far more names than the page that the user wanted, so it is trusted only after her own yes.

use djdns_api::{
    control::calls,
    text::{display_domain, founding::suggest_following_root},
};
use djdns_base::{
    id::Id,
    util::message::{Message, message},
};
use djdns_beacon::root_offer::RootOffer;
use djdns_governance::known_seal::KnownSeal;
use djdns_page::name::Name;

use crate::{
    Client, QuestionKind, Result,
    pages::{anchor::NewAnchor, known_seal},
};

impl Client {
    /// Asks whether to follow the root that the invitation to the page `name` offers, or else says how to do that. A machine that has
    /// a real root keeps it. `is_wanted`: the user has agreed already.
    pub fn offer_root(&mut self, name: &Name, line: &str, is_wanted: bool) -> Result<()> {
        let Some(RootOffer { page, seal }) = RootOffer::find_in_text(line) else { return Ok(()) };
        if self.call(calls::ReadStatus)?.root().is_some_and(|root| !djdns_demo::is_demo_page(&root))
        {
            return Ok(());
        }

        let known = seal.map(|(height, id)| KnownSeal { height, id });
        let facts = format!(
            "{} is part of a hierarchy, whose other names need its root page",
            display_domain(name)
        );
        let question = format!(
            "{facts}\n\
             The members of that page, {}, would decide about further names outside the public DNS\n\
             Follow the root page too?",
            page.short()
        );

        if is_wanted || (self.may_ask(QuestionKind::Optional) && self.confirm(&question)?) {
            // The user came for the subpage, so joining it goes on.
            if let Err(error) = self.follow_root(page, known) {
                self.report_omission(
                    message!("the root page is not followed: ").because(error.message()),
                );
            }
            return Ok(());
        }

        self.show_note(Message::new(facts).step(suggest_following_root(page, known)));
        Ok(())
    }

    /// Trusts a root page. If it does not arrive within seconds, the daemon goes on fetching it.
    fn follow_root(&mut self, page: Id, known: Option<KnownSeal>) -> Result<()> {
        if let Some(known) = known {
            known_seal::require_known_seal(self, page, known, false)?;
        }
        NewAnchor { name: &Name::root(), page, replaces: false }.trust(self)?;
        self.show_note("this machine now follows the root page");
        Ok(())
    }
}
