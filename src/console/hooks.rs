//! What the console needs from features.

use djdns_api::{problem::steps::RemedyStep, report::PageSummary, sentence::ChangeReview};
use djdns_base::features::FeatureList;
use djdns_client::{Client, Result};
use djdns_page::{name::Name, record::RecordType};
use http_body_util::Full;
use hyper::{Response, body::Bytes};
use maud::Html;

use super::{
    Console, FeatureView, FormFields, MachineDnsSetup, OwnKey,
    server::submission::{FormParseResult, FormRefusal, FormSubmission},
};

/// The part of a feature in the console.
pub trait ConsoleFeature: Sync {
    /// The feature's own view.
    fn view(&self) -> Option<&'static FeatureView> {
        None
    }

    /// Its part of `console.css`.
    fn style(&self) -> &'static str {
        ""
    }

    /// Its part of `console.js`.
    fn script(&self) -> &'static str {
        ""
    }

    /// The buttons of the names in one view.
    fn name_buttons(&self, _console: &mut Console<'_>) -> Option<Box<dyn NameButtons>> {
        None
    }

    /// The parts that stay when the view changes.
    fn render_persistent_footer(&self) -> Html {
        Html::default()
    }

    /// The sections of the home view for these clubs, and a name of the first club that opens in a browser.
    fn home_sections(
        &self,
        _console: &mut Console<'_>,
        _clubs: &[(&PageSummary, Vec<OwnKey>)],
    ) -> Option<(Html, Option<String>)> {
        None
    }

    /// Its notices on the home view.
    fn render_home_notices(&self, _console: &mut Console<'_>) -> Html {
        Html::default()
    }

    /// Takes a step against a problem, if the step is one of the feature's. Returns the result.
    fn take_step(
        &self,
        _client: &mut Client,
        _form: &mut FormSubmission<'_>,
        _step: &RemedyStep,
    ) -> Option<Result<String, FormRefusal>> {
        None
    }

    /// The buttons beside the name of a club. `seats` are the user's keys in it.
    fn club_buttons(&self, _club: &PageSummary, _seats: &[OwnKey]) -> Html {
        Html::default()
    }

    /// For the explanation of a name: the card of its destination in a browser.
    fn render_name_destination(&self, _console: &mut Console<'_>, _name: &Name) -> Option<Html> {
        None
    }

    /// For the explanation of a name without such a destination: remarks below its records.
    fn render_name_remarks(&self, _console: &mut Console<'_>, _name: &Name) -> Html {
        Html::default()
    }

    /// The parts of a proposal's card. `media` is the server of songs and pictures.
    fn render_proposal_extras(&self, _review: &ChangeReview, _media: Option<&str>) -> Html {
        Html::default()
    }

    /// The server of songs and pictures as the browser reaches it, if it does.
    fn media_server_url(&self, _console: &mut Console<'_>) -> Option<String> {
        None
    }

    /// The handler of a file that `djdns open` serves at this path.
    fn find_download(&self, _path: &str) -> Option<DownloadHandler> {
        None
    }

    /// Parses a form, if it is one of the feature's.
    fn parse_form(&self, _form: &mut FormSubmission<'_>) -> FormParseResult {
        Ok(None)
    }

    /// Whether programs on this machine use djdns, if that is known.
    fn machine_dns_setup(&self, _client: &mut Client) -> Option<MachineDnsSetup> {
        None
    }

    /// Stops sharing the app of a name that is to be removed. Returns whether this machine shared it.
    fn stop_sharing(&self, _client: &mut Client, _name: &Name) -> bool {
        false
    }
}

pub type DownloadHandler = fn(&mut Client, &FormFields) -> Result<Response<Full<Bytes>>>;

pub(super) fn features(list: FeatureList) -> impl Iterator<Item = &'static dyn ConsoleFeature> {
    list.parts()
}

impl Console<'_> {
    pub(super) fn features(&self) -> impl Iterator<Item = &'static dyn ConsoleFeature> + use<> {
        features(self.client.feature_list())
    }

    /// The buttons of the names in one view.
    pub(super) fn load_name_buttons(&mut self) -> Box<dyn NameButtons> {
        self.features()
            .find_map(|feature| feature.name_buttons(self))
            .unwrap_or_else(|| Box::new(NoButtons))
    }

    /// The server of songs and pictures as the browser reaches it, if it does.
    pub(super) fn find_media_server(&mut self) -> Option<String> {
        self.features().find_map(|feature| feature.media_server_url(self))
    }
}

/// The buttons beside a name. `has` says whether the name has records of a type.
pub trait NameButtons {
    /// The buttons in a table.
    fn main(&self, name: &Name, has: &dyn Fn(RecordType) -> bool) -> Html;

    /// The buttons in the name's own view.
    fn render_all(&self, name: &Name, has: &dyn Fn(RecordType) -> bool) -> Html;
}

struct NoButtons;

impl NameButtons for NoButtons {
    fn main(&self, _: &Name, _: &dyn Fn(RecordType) -> bool) -> Html {
        Html::default()
    }

    fn render_all(&self, _: &Name, _: &dyn Fn(RecordType) -> bool) -> Html {
        Html::default()
    }
}
