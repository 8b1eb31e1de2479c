//! What the console's views need from features.

use djdns_page::{name::Name, record::RecordType};
use maud::Html;

use super::{Console, FeatureView, OwnKey};
use crate::api::{report::PageSummary, sentence::ChangeReview};

/// Implemented by [`crate::hooks::Features`].
pub(crate) trait ViewHooks {
    const VIEWS: &[FeatureView];
    const STYLES: &[&str];
    const SCRIPTS: &[&str];

    /// The buttons of the names in one view.
    fn name_buttons(console: &mut Console<'_>) -> Box<dyn NameButtons>;

    /// The parts that stay when the view changes.
    fn render_persistent_footer() -> Html;

    /// The sections of the home view for these clubs, and a name of the first club that opens in a browser.
    fn home_sections(
        console: &mut Console<'_>,
        clubs: &[(&PageSummary, Vec<OwnKey>)],
    ) -> (Html, Option<String>);

    /// The buttons beside the name of a club. `seats` are the user's keys in it.
    fn club_buttons(club: &PageSummary, seats: &[OwnKey]) -> Html;

    /// For the explanation of a name: the card of its destination in a browser, and remarks below its records.
    fn render_name_explanation(console: &mut Console<'_>, name: &Name) -> (Option<Html>, Html);

    /// The parts of a proposal's card. `media` is the server of songs and pictures.
    fn render_proposal_extras(review: &ChangeReview, media: Option<&str>) -> Html;

    /// The server of songs and pictures as the browser reaches it, if it does.
    fn media_server_url(console: &mut Console<'_>) -> Option<String>;
}

/// The buttons beside a name. `has` says whether the name has records of a type.
pub(crate) trait NameButtons {
    /// The buttons in a table.
    fn main(&self, name: &Name, has: &dyn Fn(RecordType) -> bool) -> Html;

    /// The buttons in the name's own view.
    fn render_all(&self, name: &Name, has: &dyn Fn(RecordType) -> bool) -> Html;
}
