//! Edits of one entry's record sets, for `set`, `add`, `delete` and `link`.

use djdns_api::error::{action::ActionError, link::LinkError};
use djdns_base::{id::Id, util::message::message};
use djdns_beacon::{Code, join_link_strings, texts_of_record, web_address::WebAddress};
use djdns_governance::known_seal::KnownSeal;
pub(crate) use djdns_governance::owners::plan::linked_page;
use djdns_page::{
    entry::{Rdata, RecordSet, RecordSets},
    name::{Name, Owner, to_ascii},
    rdata,
    record::{PageLink, RecordType},
    zonefile::TTL_DEFAULT,
};

use crate::{Client, ClientError, Result};

/// The record sets at one owner.
pub type EntryRecordSets = Vec<RecordSet>;

/// The whole entry after an edit.
///
/// # Errors
/// The refusal of the edit, or as [`validate_records`].
pub(crate) fn apply_edit(
    page: &Name,
    owner: &Owner,
    before: &[RecordSet],
    edit: &dyn Fn(&mut EntryRecordSets) -> Result<()>,
) -> Result<EntryRecordSets> {
    let mut sets = before.to_vec();
    edit(&mut sets)?;
    validate_records(page, owner, before, sets)
}

/// Checks the records that are to replace `before`.
///
/// # Errors
/// When they change a link, or are not valid (P8).
pub(crate) fn validate_records(
    page: &Name,
    owner: &Owner,
    before: &[RecordSet],
    sets: EntryRecordSets,
) -> Result<EntryRecordSets> {
    if let Some(present) =
        linked_page(before).filter(|present| linked_page(&sets) != Some(*present))
    {
        return Err(name_is_linked_error(&present));
    }
    let sets = RecordSets::admit(sets, owner, page).map_err(|cause| ActionError::InvalidEntry {
        name: page.clone(),
        owner: owner.clone(),
        cause,
    })?;
    Ok(sets.into_vec())
}

/// Parses an owner name, relative to a page or whole.
///
/// # Errors
/// A usage error.
pub fn parse_owner_with_hint(client: &Client, page: &Name, text: &str) -> Result<Owner> {
    let (owner, is_whole) = parse_owner(page, text)?;
    let doubt = Some(text).filter(|text| !is_whole && !text.ends_with('.'));
    let doubt = doubt.and_then(|text| rdata::of_owner(text, page));
    doubt.iter().for_each(|doubt| client.show_hint(doubt));
    Ok(owner)
}

/// [`parse_owner_with_hint`] without its hint. Also returns whether the text is a whole name.
pub(crate) fn parse_owner(page: &Name, text: &str) -> Result<(Owner, bool)> {
    if text.is_empty() {
        // Probably an unset shell variable.
        return Err(ClientError::invalid(
            message!("the name is empty").step("Write `@` for the page itself").joined(". "),
        ));
    }
    let refused = |refusal| ClientError::invalid(format!("the name `{text}`: {refusal}"));
    let ascii = to_ascii(text).map_err(refused)?;
    match owner_from_full_name(&ascii, page) {
        Some(owner) => Ok((owner, true)),
        None => Ok((Owner::parse(&ascii, page).map_err(refused)?, false)),
    }
}

/// The owner that a user means who types a whole name without its final dot: `www.ff.ct` for the page ff.ct.
fn owner_from_full_name(text: &str, page: &Name) -> Option<Owner> {
    let name = Name::parse(text).ok().filter(|_| !page.is_root())?;
    name.relative_to(page).ok()
}

/// Parses a record's data.
///
/// # Errors
/// A usage error.
pub(crate) fn parse_rdata(rtype: RecordType, words: &[String], page: &Name) -> Result<Rdata> {
    rdata::parse_words(rtype, words, page)
        .map(|data| Rdata(data.into()))
        .map_err(|refusal| ClientError::invalid(format!("invalid {rtype} data: {refusal}")))
}

/// Warns of texts in BEACON and PAGE records that are not beacons.
///
/// Any text is allowed there (P7), but only a beacon leads to a node.
pub(crate) fn warn_of_invalid_beacons(client: &Client, rtype: RecordType, data: &Rdata) {
    let texts = match rtype {
        RecordType::BEACON => texts_of_record(&data.0),
        RecordType::PAGE => PageLink::from_rdata(&data.0)
            .map_or(Vec::new(), |link| join_link_strings(&link.beacons)),
        _ => return,
    };
    for text in texts {
        if let Err(refusal) = text.parse::<Code>()
            && text.parse::<WebAddress>().is_err()
            && KnownSeal::from_word(&text).is_none()
        {
            client.warn(format!("`{text}` is not a valid beacon: {refusal}"));
        }
    }
}

/// Replaces the records of one type.
pub fn set_record(
    sets: &mut EntryRecordSets,
    rtype: RecordType,
    ttl: Option<u32>,
    data: Rdata,
) -> Result<()> {
    let set = record_set_or_insert(sets, rtype);
    set.ttl = ttl.unwrap_or(set.ttl);
    set.rdata = vec![data];
    Ok(())
}

/// Adds a record to those of its type.
pub fn add_record(
    sets: &mut EntryRecordSets,
    rtype: RecordType,
    ttl: Option<u32>,
    data: Rdata,
) -> Result<()> {
    let set = record_set_or_insert(sets, rtype);
    set.ttl = ttl.unwrap_or(set.ttl);
    if let Err(place) = set.rdata.binary_search(&data) {
        set.rdata.insert(place, data);
    }
    Ok(())
}

/// Deletes the records of one type, or all.
pub fn delete_records(sets: &mut EntryRecordSets, rtype: Option<RecordType>) -> Result<()> {
    let gone = |set: &RecordSet| rtype.is_none_or(|rtype| set.rtype == rtype);
    if !sets.iter().any(gone) {
        let what = rtype.map_or("record".to_owned(), |rtype| format!("{rtype} record"));
        return Err(ClientError::not_found(format!("this name has no {what} to delete")));
    }
    if sets.iter().any(|set| set.rtype == RecordType::PAGE && gone(set)) {
        return Err(LinkError::RemovedByDeletion.into());
    }
    sets.retain(|set| !gone(set));
    Ok(())
}

/// [`link_subpage`] without beacons.
pub(crate) fn link_page_id(sets: &mut EntryRecordSets, subpage: Id) -> Result<()> {
    link_subpage(sets, &PageLink { page: subpage, beacons: Vec::new() })
}

/// Deletes the records that have moved into a subpage.
pub(crate) fn delete_moved_records(sets: &mut EntryRecordSets) {
    sets.retain(|set| matches!(set.rtype, RecordType::BEACON | RecordType::PAGE));
}

/// [`link_subpage`], which also replaces the name's records if the subpage has them.
pub(crate) fn link_in_place_of_moved(
    sets: &mut EntryRecordSets,
    link: &PageLink,
    has_moved: bool,
) -> Result<()> {
    if has_moved {
        delete_moved_records(sets);
    }
    link_subpage(sets, link)
}

/// Links a subpage. BEACON records at the name stay. The link takes the place of a delegation, so the name never stops answering.
pub(crate) fn link_subpage(sets: &mut EntryRecordSets, link: &PageLink) -> Result<()> {
    if let Some(present) = linked_page(sets) {
        return Err(ClientError::refused(match present == link.page {
            true => "this subpage is already linked here".to_owned(),
            false => return Err(name_is_linked_error(&present)),
        }));
    }
    if sets.iter().any(|set| set.rtype == RecordType::NS) {
        sets.retain(|set| set.rtype == RecordType::BEACON);
    }

    let in_the_way = sets.iter().filter(|set| set.rtype != RecordType::BEACON);
    let in_the_way: Vec<String> = in_the_way.map(|set| set.rtype.to_string()).collect();
    if !in_the_way.is_empty() {
        return Err(ClientError::refused(
            message!("this name has other records: {}", in_the_way.join(", "))
                .cause("A link would take them away")
                .step("Add them to the subpage first, or delete them")
                .joined(". "),
        ));
    }
    replace_page_record(sets, link)
}

/// Replaces the PAGE record.
pub(crate) fn replace_page_record(sets: &mut EntryRecordSets, link: &PageLink) -> Result<()> {
    let data = link.to_rdata().ok_or(ClientError::UnexpectedResponse)?;
    set_record(sets, RecordType::PAGE, None, Rdata(data.into()))
}

/// The refusal to change a linked name by a Track 1 operation (G3).
fn name_is_linked_error(present: &Id) -> ClientError {
    ClientError::refused(
        message!("the subpage {} is linked here", present.short())
            .step("Link another subpage with `relink`, or remove the link with `unlink`; both need more votes"),
    )
}

/// The record set of this type; an empty one is added if there is none.
fn record_set_or_insert(sets: &mut EntryRecordSets, rtype: RecordType) -> &mut RecordSet {
    let place = sets.binary_search_by_key(&rtype, |set| set.rtype).unwrap_or_else(|place| {
        sets.insert(place, RecordSet { rtype, ttl: TTL_DEFAULT, rdata: Vec::new() });
        place
    });
    &mut sets[place]
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ErrorKind;

    fn rdata(bytes: &[u8]) -> Rdata {
        Rdata(bytes.into())
    }

    /// Two addresses and a text.
    fn sets() -> EntryRecordSets {
        vec![
            RecordSet {
                rtype: RecordType::A,
                ttl: 60,
                rdata: vec![rdata(&[192, 0, 2, 1]), rdata(&[192, 0, 2, 3])],
            },
            RecordSet { rtype: RecordType::TXT, ttl: 90, rdata: vec![rdata(b"\x01a")] },
        ]
    }

    fn edited(edit: impl Fn(&mut EntryRecordSets) -> Result<()>) -> Result<EntryRecordSets> {
        let page = Name::parse("ct").unwrap();
        apply_edit(&page, &Owner::parse("www", &page).unwrap(), &sets(), &edit)
    }

    #[test]
    fn a_whole_name_needs_no_final_dot() {
        let page = Name::parse("ff.ct").unwrap();
        let of = |text| owner_from_full_name(text, &page).map(|owner| owner.to_string());
        assert_eq!(of("www.FF.ct").as_deref(), Some("www"));
        assert_eq!(of("ff.ct").as_deref(), Some("@"));
        assert_eq!((of("www"), of("xff.ct"), of("@")), (None, None, None));
        assert_eq!(owner_from_full_name("www", &Name::root()), None);
    }

    #[test]
    fn set_replaces_one_type_and_keeps_its_ttl() {
        let one = || rdata(&[10, 0, 0, 1]);
        let after = edited(|sets| set_record(sets, RecordType::A, None, one())).unwrap();
        assert_eq!((after[0].ttl, &after[0].rdata[..], after.len()), (60, &[one()][..], 2));
        let after = edited(|sets| set_record(sets, RecordType::A, Some(5), one())).unwrap();
        assert_eq!(after[0].ttl, 5);
        let after =
            edited(|sets| set_record(sets, RecordType::AAAA, None, rdata(&[0; 16]))).unwrap();
        assert_eq!((after[2].rtype, after[2].ttl), (RecordType::AAAA, TTL_DEFAULT));
    }

    #[test]
    fn add_keeps_records_sorted_and_once() {
        let add_a = |last: u8| {
            edited(move |sets| add_record(sets, RecordType::A, None, rdata(&[192, 0, 2, last])))
        };
        let lasts =
            |sets: EntryRecordSets| sets[0].rdata.iter().map(|r| r.0[3]).collect::<Vec<_>>();
        assert_eq!(lasts(add_a(2).unwrap()), [1, 2, 3]);
        assert_eq!(lasts(add_a(4).unwrap()), [1, 3, 4]);
        assert_eq!(add_a(3).unwrap(), sets());
    }

    #[test]
    fn delete_removes_one_type_or_all() {
        assert_eq!(edited(|sets| delete_records(sets, Some(RecordType::A))).unwrap().len(), 1);
        assert_eq!(edited(|sets| delete_records(sets, None)).unwrap().len(), 0);
        assert_eq!(
            edited(|sets| delete_records(sets, Some(RecordType::MX))).unwrap_err().kind(),
            ErrorKind::NotFound
        );
    }

    #[test]
    fn a_link_allows_no_other_records() {
        let one = Id::hash(&[b"1"]);
        let other = Id::hash(&[b"2"]);
        let mut sets = Vec::new();
        link_page_id(&mut sets, one).unwrap();
        assert_eq!(linked_page(&sets), Some(one));
        assert!(link_page_id(&mut sets, one).is_err());
        assert!(link_page_id(&mut sets, other).is_err());
        assert!(delete_records(&mut sets, None).is_err());
        assert!(edited(|sets| link_page_id(sets, one)).is_err());
    }

    #[test]
    fn a_record_cannot_replace_a_link() {
        let one = Id::hash(&[b"1"]);
        let other = Id::hash(&[b"2"]);
        let mut present = Vec::new();
        link_page_id(&mut present, one).unwrap();
        let check = |edit: &dyn Fn(&mut EntryRecordSets), expect: bool| {
            let owner = Owner::parse("sub", &Name::parse("ct").unwrap()).unwrap();
            let done = apply_edit(&Name::parse("ct").unwrap(), &owner, &present, &|sets| {
                edit(sets);
                Ok(())
            });
            assert_eq!(done.is_ok(), expect);
            done.err().map_or_default(|error| error.to_string())
        };
        let page =
            |id: Id| Rdata(PageLink { page: id, beacons: vec![] }.to_rdata().unwrap().into());
        let said =
            check(&|sets| set_record(sets, RecordType::PAGE, None, page(other)).unwrap(), false);
        assert!(said.contains("relink"), "{said}");
        check(&|sets| sets.clear(), false);
        check(&|sets| set_record(sets, RecordType::PAGE, Some(5), page(one)).unwrap(), true);
    }
}
