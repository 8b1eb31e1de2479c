//! The names of a page as the terminal and the console list them: what they lead to, what waits for votes, and what is dead.

use std::collections::BTreeMap;

use super::{Client, ResponseCode};
use crate::{
    api::{excerpt::NameRow, item::Item, report::PageSummary},
    control::calls,
    id::Id,
    page::{
        name::{Name, Owner},
        rdata,
        record::RecordType,
    },
    text::{
        bare,
        record_kinds::{self, Description},
    },
};

/// A name that is served or proposed.
pub(crate) struct ListedName {
    pub owner: Owner,
    /// Empty if the name is only proposed.
    pub records: Vec<Description>,
    /// The number of records that are left out.
    pub more: usize,
    pub is_final: bool,
    /// The proposals and batches that wait for votes.
    pub proposals: Vec<Id>,
    /// Why the name leads nowhere.
    pub fault: Option<String>,
}

impl Client {
    /// Describes served names. With `with_new`, the names that are only proposed come first, so `served` has to be complete.
    pub(crate) fn describe_names(
        &mut self,
        page: &PageSummary,
        served: &[NameRow],
        with_new: bool,
    ) -> Vec<ListedName> {
        let Ok(origin) = Name::parse(&page.name) else { return Vec::new() };
        let mut proposed = self.proposed_names(page);

        let mut names = Vec::new();
        for row in served {
            let proposals = proposed.remove(&row.owner).unwrap_or_default();
            names.push(ListedName { proposals, ..self.describe_name(&origin, row) });
        }

        let new = proposed.into_iter().filter(|_| with_new);
        let new = new.map(|(owner, proposals)| ListedName {
            owner,
            records: Vec::new(),
            more: 0,
            is_final: false,
            proposals,
            fault: None,
        });
        new.chain(names).collect()
    }

    fn describe_name(&mut self, origin: &Name, row: &NameRow) -> ListedName {
        let mut name = ListedName {
            owner: row.owner.clone(),
            records: Vec::new(),
            more: row.more,
            is_final: !row.soft,
            proposals: Vec::new(),
            fault: None,
        };
        for record in &row.records {
            let Ok(rtype) = record.rtype.parse() else { continue };
            let Ok(data) = rdata::parse_text(rtype, &record.data, &Name::root()) else { continue };
            name.records.extend(record_kinds::describe(rtype, &data));
            if rtype == RecordType::TRACK {
                name.more = 0;
            }

            name.fault = name.fault.or_else(|| match rtype {
                RecordType::CNAME | RecordType::MX | RecordType::SRV => {
                    self.dead_target(&record.data)
                }
                RecordType::SITE | RecordType::SERVICE => {
                    self.web_of(&row.owner.at(origin).ok()?).ok()??.trouble()
                }
                _ => None,
            });
        }

        if name.records.is_empty() {
            name.records.push(Description {
                rtype: RecordType::TRACK,
                label: "Music".to_owned(),
                value: "Songs without an album".to_owned(),
            });
        }
        name
    }

    /// Why the name at the end of a record's data leads nowhere. Only stored pages are asked.
    fn dead_target(&mut self, data: &str) -> Option<String> {
        let target = Name::parse(data.rsplit(' ').next()?).ok()?;
        let lookup = self
            .look_up(&target, RecordType::A, true)
            .ok()
            .filter(|lookup| !lookup.pages.is_empty())?;
        match lookup.code {
            _ if lookup.has_alias_loop() => Some("the aliases form a loop".to_owned()),
            ResponseCode::NxDomain => Some(format!(
                "{} does not exist",
                lookup.missing_target().unwrap_or_else(|| bare(&target))
            )),
            ResponseCode::ServFail => {
                Some(format!("{} does not resolve on this machine", bare(&target)))
            }
            _ => None,
        }
    }

    fn proposed_names(&mut self, page: &PageSummary) -> BTreeMap<Owner, Vec<Id>> {
        let mut names: BTreeMap<Owner, Vec<Id>> = BTreeMap::new();
        let list =
            (page.open_operations > 0).then(|| self.proposals_after(&page.page_id, false, 0).ok());
        let Some(list) = list.flatten() else { return names };

        for item in Item::all(&list.batches, &list.proposals, &[]) {
            for owner in item.awaited_names() {
                names.entry(owner.clone()).or_default().push(item.id());
            }
        }
        names
    }

    /// The number of proposals that still wait for votes. A summary also counts the accepted changes that are not final.
    pub(crate) fn undecided_count(&mut self, page: &PageSummary) -> usize {
        let estimate = page.open_operations.saturating_sub(page.soft_entries);
        if estimate == 0 {
            return 0;
        }
        self.call_if_possible(calls::vote::count_awaited(&page.page_id)).unwrap_or(estimate)
    }
}
