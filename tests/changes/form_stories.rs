//! Authors change names by the console's forms, by commands and by files. A model of its own checks their intent, and the cards.
//!
//! Ann is a member of a club and of its subpage, and Zoe can only request. In each episode one of them changes a name of one page up to
//! three times, while her first form may stay open during Ben's change. After each step:
//!
//! - her form shows the records that she wants, and her reason;
//! - Ben is offered exactly one vote, or none if she has taken everything back;
//! - his card names her, her reason, and each record that comes or goes.
//!
//! He then approves. The page has to hold what she saw, with what she left alone as he set it, and the other page must not change.
//! Other episodes import a zone file, or let a member leave or be removed.

pub mod browser;
mod model;

use self::{
    browser::{Browser, Form},
    model::{Zone, type_of},
};
use super::{
    club::{Club, items, text},
    seeds::play_seeds,
};
use crate::support::random::Random;

const PAGES: [&str; 2] = ["ourclub", "games.ourclub"];
const EPISODES: usize = 4;
/// More values of a type would be counted on a card, and not listed.
const VALUES_MAX: usize = 4;

struct Story {
    club: Club,
    random: Random,
    consoles: [Browser; 2],
    served: [Zone; 2],
    /// Makes each value and each name new.
    count: usize,
}

/// One author's change of one name.
struct Episode {
    page: usize,
    /// 0 for Ann, and 1 for Zoe.
    author: usize,
    /// The name as it is served, and as she calls it now.
    old_name: String,
    name: String,
    /// The page as she wants it.
    wanted: Zone,
    reason: String,
}

impl Episode {
    fn author(&self) -> &'static str {
        ["ann", "zoe"][self.author]
    }

    fn view(&self, name: &str) -> String {
        format!("page?id={}&show=name&name={name}", PAGES[self.page])
    }
}

impl Story {
    fn new(seed: u64) -> Story {
        let mut zone = Zone::default();
        for host in 100..112 {
            zone.add(&format!("host{host}"), "A", &format!("10.9.0.{host}"));
        }
        for (rtype, value) in [("A", "10.9.1.101"), ("A", "10.9.1.102"), ("TXT", "cellar")] {
            zone.add("nas", rtype, value);
        }
        zone.add("alias", "CNAME", "nas");

        let mut club = Club::new(3, &zone.to_zone_file(PAGES[0]), "");
        club.write("zone", &zone.to_zone_file(PAGES[1]));
        club.run("page create games.ourclub --zone zone --participant ann --participant ben");
        club.run("propose ourclub link games games.ourclub --as ann");
        club.approve_all("host", "ben");
        club.run("host games.ourclub --as ann");
        club.run("host games.ourclub --as ben");
        club.run("key new zoe");

        let consoles = ["ann", "zoe"].map(|person| Browser::open(&mut club, person));
        Story {
            club,
            random: Random::new(seed),
            consoles,
            served: [zone.clone(), zone],
            count: 100,
        }
    }

    fn play(&mut self) {
        for _ in 0..EPISODES {
            self.club.seal();
            self.club.run("host games.ourclub --as ann");
            match self.random.below(10) {
                0 => self.import_zone_file(),
                1 => self.remove_member(),
                _ => self.change_name(),
            }

            for (page, served) in PAGES.iter().zip(&self.served) {
                assert_eq!(
                    Zone::from_export(&self.club.run(&format!("page export {page}"))),
                    *served
                );
            }
        }
    }

    fn new_word(&mut self, stem: &str) -> String {
        self.count += 1;
        format!("{stem}{}", self.count)
    }

    fn new_value(&mut self, rtype: &str) -> String {
        self.new_word(if rtype == "A" { "10.0.0." } else { "note" })
    }

    fn begin_episode(&mut self, author: usize) -> Episode {
        let page = self.random.below(PAGES.len());
        let wanted = self.served[page].clone();

        // The name that the alias points to is the most telling one.
        let mut names: Vec<&String> = wanted.0.keys().map(|(name, _)| name).collect();
        names.retain(|name| *name != "alias");
        let target = wanted.values("alias").pop().filter(|target| names.contains(&target));
        let other = (*self.random.pick(&names)).clone();
        let name = target.filter(|_| self.random.percent(70)).unwrap_or(other);
        Episode { page, author, old_name: name.clone(), name, wanted, reason: String::new() }
    }

    fn change_name(&mut self) {
        let author = usize::from(self.random.percent(30));
        let mut episode = self.begin_episode(author);

        for step in 0..=self.random.below(3) {
            let exists = !episode.wanted.values(&episode.name).is_empty();
            match self.random.below(10) {
                0 | 1 if exists => self.remove_name(&mut episode),
                2 | 3 if exists => self.add_by_command(&mut episode),
                _ => self.edit_in_form(&mut episode, step == 0),
            }

            if self.check_offer(&episode).is_none() {
                episode.reason.clear();
            }
        }
        self.approve(episode);
    }

    fn add_by_command(&mut self, episode: &mut Episode) {
        if episode.wanted.values(&episode.name).len() >= VALUES_MAX {
            return;
        }
        let value = self.new_value("A");
        let name = format!("{}.{}", episode.name, PAGES[episode.page]);
        self.club.run(&format!("add {name} {value} --as {}", episode.author()));
        episode.wanted.add(&episode.name, "A", &value);
    }

    /// Removes the name in its form. For the new name of a rename, that takes back the rename.
    fn remove_name(&mut self, episode: &mut Episode) {
        let mut form =
            self.consoles[episode.author].load_form(&episode.view(&episode.name), "remove-name");
        episode.reason = self.new_word("because");
        form.set("reason", &episode.reason);
        self.submit(episode, &form).unwrap();

        if episode.name == episode.old_name {
            episode.wanted.remove_name(&episode.name);
        } else {
            episode.wanted = self.served[episode.page].clone();
            episode.name = episode.old_name.clone();
        }
    }

    fn edit_in_form(&mut self, episode: &mut Episode, may_stay_open: bool) {
        // The form of a name that she has proposed to remove has its served records.
        if episode.wanted.values(&episode.name).is_empty() {
            episode.wanted = self.served[episode.page].clone();
        }

        let opened = if self.random.percent(50) { &episode.name } else { &episode.old_name };
        let mut form =
            self.consoles[episode.author].load_form(&episode.view(opened), "revise-name");
        let shown: Vec<String> = form.list_records().into_iter().map(|(_, value)| value).collect();
        assert_eq!(shown, episode.wanted.values(&episode.name));
        assert_eq!([form.get("owner"), form.get("reason")], [&episode.name, &episode.reason]);

        let before = episode.wanted.clone();
        let touched = self.fill_in(episode, &mut form);
        if may_stay_open
            && self.random.percent(50)
            && !self.let_ben_interfere(episode, &before, &touched)
        {
            let view =
                self.submit(episode, &form).expect_err("her form has overwritten ben's change");
            assert!(view.contains("changed in the meantime"), "{view}");
            episode.wanted = self.served[episode.page].clone();
            return;
        }

        if self.random.percent(25) {
            let is_back = episode.name != episode.old_name && self.random.percent(50);
            let name = if is_back { episode.old_name.clone() } else { self.new_word("name") };
            form.set("owner", &name);
            episode.wanted.rename(&episode.name, &name);
            episode.name = name;
        }
        self.submit(episode, &form).unwrap();
    }

    /// Changes at least one record, and leaves at least one. Returns the values that she replaces or removes.
    fn fill_in(&mut self, episode: &mut Episode, form: &mut Form) -> Vec<String> {
        let name = &episode.name.clone();
        let mut touched = Vec::new();

        let records = form.list_records();
        for (place, (field, old)) in records.iter().enumerate() {
            match self.random.below(4) {
                0 if place > 0 => {
                    form.set(&format!("{}.remove", field.split('.').next().unwrap()), "on");
                }
                choice if choice == 1 || records.len() >= VALUES_MAX && place == 0 => {
                    let new = self.new_value(type_of(old));
                    form.set(field, &new);
                    episode.wanted.add(name, type_of(old), &new);
                }
                _ => continue,
            }
            touched.push(old.clone());
        }

        if touched.is_empty() || records.len() < VALUES_MAX && self.random.percent(30) {
            let (rtype, kind) = *self.random.pick(&[("A", "address"), ("TXT", "text")]);
            let new = self.new_value(rtype);
            form.set("n0.kind", kind);
            form.set(&format!("n0.{kind}.{kind}"), &new);
            episode.wanted.add(name, rtype, &new);
        }
        touched.iter().for_each(|old| episode.wanted.remove(name, old));

        if self.random.percent(20) && !form.get("ttl.A").is_empty() {
            form.set("ttl.A", "300");
            episode.wanted.set_ttl(name, "A", 300);
        }
        if self.random.percent(50) {
            episode.reason = self.new_word("because");
            form.set("reason", &episode.reason);
        }
        touched
    }

    /// Ben changes the name while her form is open. Returns whether both changes can stand.
    fn let_ben_interfere(
        &mut self,
        episode: &mut Episode,
        before: &Zone,
        touched: &[String],
    ) -> bool {
        let name = &episode.name.clone();
        let page = PAGES[episode.page];
        let address = self.new_value("A");
        let own: Vec<String> =
            before.values(name).into_iter().filter(|value| type_of(value) == "A").collect();

        // He adds an address, or replaces all addresses.
        let replaces = self.random.percent(40) || own.len() >= VALUES_MAX;
        let is_conflict = replaces && own.iter().any(|value| touched.contains(value));
        let is_retimed =
            episode.wanted.ttl(name, "A").is_some_and(|ttl| Some(ttl) != before.ttl(name, "A"));
        let ttl = before.ttl(name, "A").filter(|_| !is_retimed).map(|ttl| ttl + 1);

        let option = ttl.map_or(String::new(), |ttl| format!("--ttl {ttl}"));
        let verb = if replaces { "set" } else { "add" };
        let id = self.club.run(&format!("{verb} {name}.{page} {address} {option} --as ben"));
        self.club.run(&format!("vote {page} {id} --as ann"));

        for zone in [&mut self.served[episode.page], &mut episode.wanted] {
            zone.add(name, "A", &address);
            own.iter().filter(|_| replaces).for_each(|old| zone.remove(name, old));
            ttl.into_iter().for_each(|ttl| zone.set_ttl(name, "A", ttl));
        }
        if is_conflict {
            episode.reason.clear();
        }
        !is_conflict
    }

    fn submit(&mut self, episode: &Episode, form: &Form) -> Result<String, String> {
        let typed = form.fields.iter().filter(|(name, value)| !value.is_empty() && name != "basis");
        self.club.remark(&format!("\n# {} sends {:?}", episode.author(), Vec::from_iter(typed)));
        self.consoles[episode.author].submit(form)
    }

    /// Checks what Ben is offered, and returns its id.
    fn check_offer(&mut self, episode: &Episode) -> Option<String> {
        let page = PAGES[episode.page];
        let inbox = self.club.json_on("host", "inbox --as ben");
        let lists = items(&inbox["pages"])
            .iter()
            .flat_map(|page| ["batches", "operations", "petitions"].map(|kind| &page[kind]));
        let mut offered: Vec<String> =
            lists.flat_map(items).map(|item| text(&item["id"])).collect();

        let served = &self.served[episode.page];
        assert_eq!(offered.len(), usize::from(*served != episode.wanted), "{inbox}");
        let id = offered.pop()?;

        let card = self.club.run("inbox --as ben");
        assert!(card.contains(&format!("{} wants", episode.author())), "{card}");
        assert!(
            card.contains(&episode.reason),
            "the card lacks the reason {}:\n{card}",
            episode.reason
        );
        served.check_card(&episode.wanted, page, &card);
        Some(id)
    }

    fn approve(&mut self, episode: Episode) {
        let page = PAGES[episode.page];
        let Some(id) = self.check_offer(&episode) else { return };
        if episode.author == 0 {
            self.club.run(&format!("vote {page} {id} --as ben"));
        } else {
            let proposal = self.club.run(&format!("requests {page} {id} --approve --as ben"));
            self.club.run(&format!("vote {page} {proposal} --as ann"));
        }
        self.served[episode.page] = episode.wanted;
    }

    /// Ann changes all TTLs and one address in a zone file, and does not name its page.
    fn import_zone_file(&mut self) {
        let mut episode = self.begin_episode(0);
        let ttl = 400 + self.count as u32;
        episode.wanted.0.values_mut().for_each(|set| set.ttl = ttl);

        let address = self.new_value("A");
        let old = episode.wanted.values(&episode.name);
        episode.wanted.add(&episode.name, "A", &address);
        episode.wanted.set_ttl(&episode.name, "A", ttl);
        episode.wanted.remove(&episode.name, &old[0]);

        self.club.write("zone", &episode.wanted.to_zone_file(PAGES[episode.page]));
        self.club.run("names import zone --yes --as ann");
        self.approve(episode);
    }

    /// Cleo wants to leave and may think better of it, and Ann may want her removed. In the end she stays.
    fn remove_member(&mut self) {
        if self.random.percent(70) {
            let id = self.club.run("people ourclub leave --yes --as cleo");
            self.club.says("inbox --as ben", 0, "cleo wants to leave ourclub");
            self.club.run(&format!("vote ourclub {id} --withdraw --as cleo"));
        }
        let id = self.club.run("people ourclub remove cleo --yes --as ann");
        self.club.says("inbox --as ben", 0, "ann wants to remove cleo from ourclub");
        self.club.run(&format!("vote ourclub {id} --withdraw --as ann"));
    }
}

#[test]
fn each_vote_decides_what_its_author_saw() {
    play_seeds(4, 1, |seed| Story::new(seed).play());
}
