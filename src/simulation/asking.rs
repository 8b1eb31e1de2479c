//! DNS queries to simulated nodes, and the page requests that they cause.

use djdns_base::id::Id;
use djdns_beacon::{BeaconCache, beacons_of, beacons_of_link};
use djdns_dns::{Answer, Query, View};
use djdns_page::name::Name;
use djdns_sync::{Input, LookupTerms};

use super::{
    ScenarioWorld,
    invariants::{build_address_query, check_page_invariants, invariant_answer_was_signed},
    people,
};

impl ScenarioWorld<'_> {
    /// Queries every honest node for an address. The answer has to follow from signed statements. A missing
    /// page is requested, as it is for a real query.
    pub(super) fn query_all_honest_nodes(&mut self, page: &str, owner: &str) -> Result<(), String> {
        for n in 0..self.members.len() {
            if self.members[n].is_honest && self.members[n].node.is_some() {
                self.query_node(n, page, owner)?;
            }
        }
        Ok(())
    }

    fn query_node(&mut self, n: usize, page: &str, owner: &str) -> Result<(), String> {
        let plan = &self.scenario.pages[page];
        let name = Name::parse(&format!("{owner}.{}", plan.name));
        let name = name.map_err(|refusal| refusal.to_string())?;
        let view = self.dns_view_with_anchors(n);
        let question = build_address_query(name.wire());
        let Some(asked) = Query::read(&question) else { return Ok(()) };
        let answer = Answer::of(&view, &asked);
        let has_records = !answer.answer.is_empty();
        self.questions += 1;
        self.answered += u64::from(has_records);
        let lacking = answer.lacking.map(|lacking| lacking.page);
        let known = self.pages.get(page).copied();
        if let Some(id) = known.filter(|id| self.node_has_page(n, id)) {
            check_page_invariants(&mut self.members[n], &id, &mut self.seals)?;
            invariant_answer_was_signed(&self.members[n], &id, &view, &question)?;
        } else if has_records {
            let node = &self.members[n].name;
            return Err(format!(
                "node {node} answers a query for {name}, although it does not have the page"
            ));
        }
        let named = self.pages.iter().find(|(_, id)| Some(**id) == lacking);
        if let Some(page) = named.map(|(page, _)| page.clone()) {
            self.request_page(n, &page, LookupTerms::for_query);
        }
        Ok(())
    }

    /// The pages that all nodes trust, with their names: those without a parent.
    pub(super) fn anchors(&self) -> impl Iterator<Item = (&str, Id)> {
        self.pages.iter().filter_map(|(page, id)| {
            let plan = self.scenario.pages.get(page).filter(|plan| plan.above.is_none())?;
            Some((plan.name.as_str(), *id))
        })
    }

    fn dns_view_with_anchors(&self, n: usize) -> View {
        let view = self.members[n].node.as_ref().map(|node| View::clone(&node.view().load()));
        self.anchors().fold(view.unwrap_or_default(), |view, (name, id)| match Name::parse(name) {
            Ok(name) => view.with_anchor(&name, id),
            Err(_) => view,
        })
    }

    fn node_has_page(&self, n: usize, id: &Id) -> bool {
        self.members[n].node.as_ref().is_some_and(|node| node.page(id).is_some())
    }

    /// Makes a node request a page, with the beacons that the page above has.
    pub(super) fn request_page(&mut self, n: usize, page: &str, terms: fn(Name) -> LookupTerms) {
        let plan = &self.scenario.pages[page];
        let (Some(id), Ok(name)) = (self.pages.get(page).copied(), Name::parse(&plan.name)) else {
            return;
        };
        let above = plan.above.as_ref().and_then(|above| self.page_on_node(n, above));
        let label = plan.name.split('.').next().unwrap_or_default();
        let beacons = above.map_or_else(Vec::new, |above| {
            let link = people::parse_owner(&above, label).ok();
            let link = link.and_then(|owner| above.ratified(&owner).0.page_link());
            let verified = &mut BeaconCache::default();
            let mut beacons = link.map_or_else(Vec::new, |link| beacons_of_link(&link, verified));
            beacons.extend(beacons_of(&above, verified));
            beacons
        });
        self.deliver_input(n, Input::Want { page: id, terms: terms(name), beacons });
    }

    /// Repeats the page requests of a node after its restart.
    pub(super) fn repeat_page_requests(&mut self, n: usize) {
        let wanted = self.wanted.iter().filter(|(node, _)| *node == n);
        for page in wanted.map(|(_, page)| page.clone()).collect::<Vec<_>>() {
            self.request_page(n, &page, LookupTerms::for_chosen_page);
        }
    }
}
