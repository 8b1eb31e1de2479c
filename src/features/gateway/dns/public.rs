//! Finds the names that the public gateway serves (W6).

use djdns_base::id::Id;
use djdns_config::gateway::public::PublicSettings;
use djdns_dns::{View, view::PageView};
use djdns_page::name::Name;
use djdns_web::{WebDestination, WebLookupResult, WebName};

/// The page that this node trusts for a page's name, if it has the whole page.
pub(crate) fn find_trusted_page<'v>(view: &'v View, name: &Name) -> Option<&'v PageView> {
    view.walk(name).pop().filter(|page| page.meta().name == *name && !page.is_light_copy())
}

/// The ids of the served pages.
pub(crate) fn served_page_ids(view: &View, settings: &PublicSettings) -> Vec<Id> {
    settings
        .pages
        .iter()
        .filter_map(|name| Some(find_trusted_page(view, name)?.meta().id))
        .collect()
}

/// The site or service of a name. The name, and the target of an alias, have to be written in a served page: a wildcard would
/// let a stranger have certificates ordered without end. An origin is not served, since it may lie in this machine's network.
pub(crate) fn look_up_served_name(
    view: &View,
    settings: &PublicSettings,
    name: &Name,
) -> Option<WebName> {
    let pages = served_page_ids(view, settings);
    let own = view.walk(name).pop().filter(|page| pages.contains(&page.meta().id))?;
    own.node(name.relative_to(&own.meta().name).ok()?.wire())?;
    let WebLookupResult::Found(found) = djdns_web::dns::look_up_web_name(view, name) else {
        return None;
    };
    is_served(&pages, &found).then_some(found)
}

/// The sites and services of the served pages, without aliases. A long list is cut.
pub(crate) fn list_served_names(view: &View, settings: &PublicSettings) -> Vec<WebName> {
    let ids = served_page_ids(view, settings);
    let mut names = djdns_web::dns::listing::list_web_names_in_pages(
        view,
        ids.iter().filter_map(|id| view.page(id)).collect(),
    );
    names
        .retain(|found| is_served(&ids, found) && Name::from_host(&found.name.to_host()).is_some());
    names
}

fn is_served(pages: &[Id], found: &WebName) -> bool {
    pages.contains(&found.page) && !matches!(found.destination, WebDestination::Origin(_))
}
