//! What people mean by a change of one host or one album. This model knows no proposals, so a retry has the result of its intent.

use std::collections::BTreeSet;

use crate::changes::club::Record;

/// The records of the host at the founding. No other step of a story changes them.
pub const HOST_ZONE: &str =
    "pc A 192.0.2.4\npc A 192.0.2.5\npc TXT mine\n*.pc A 192.0.2.6\ntv CNAME pc.ourclub.\n";
/// The album's folder, and its first title.
pub const FOLDER: &str = "Blue";

/// A type and its data.
pub type Value = (&'static str, String);

/// An intent is about the host or the album, whatever their name or title is by now.
#[derive(Clone, Debug)]
pub enum Intent {
    Set(Value),
    Add(Value),
    Remove(Value),
    /// Removes the records that its author has seen.
    Delete(BTreeSet<Value>),
    Rename(String),
    /// Gives the host another alias.
    Alias(String),
    Retitle(String),
    AddSong(usize),
    RemoveSong(usize),
}

#[derive(Clone, Debug, PartialEq)]
pub struct World {
    pub name: String,
    pub values: BTreeSet<Value>,
    aliases: BTreeSet<String>,
    title: String,
    pub songs: BTreeSet<usize>,
}

impl World {
    pub fn at_founding() -> World {
        let values = [("A", "192.0.2.4"), ("A", "192.0.2.5"), ("TXT", "\"mine\"")];
        World {
            name: "pc".to_owned(),
            values: values.map(|(rtype, data)| (rtype, data.to_owned())).into(),
            aliases: ["tv".to_owned()].into(),
            title: FOLDER.to_owned(),
            songs: BTreeSet::new(),
        }
    }

    pub fn with(&self, intent: &Intent) -> World {
        let mut world = self.clone();
        match intent.clone() {
            Intent::Set(value) => {
                world.values.retain(|(rtype, _)| *rtype != value.0);
                world.values.insert(value);
            }
            Intent::Add(value) => world.values.extend([value]),
            Intent::Remove(value) => world.values.retain(|other| *other != value),
            Intent::Delete(seen) => world.values.retain(|value| !seen.contains(value)),
            Intent::Rename(name) => world.name = name,
            Intent::Alias(name) => world.aliases.extend([name]),
            Intent::Retitle(title) => world.title = title,
            Intent::AddSong(number) => world.songs.extend([number]),
            Intent::RemoveSong(number) => world.songs.retain(|other| *other != number),
        }
        world
    }

    /// Whether the host, its wildcard or one of its aliases may have this name.
    pub fn covers(name: &str) -> bool {
        name.trim_start_matches("*.").starts_with("pc") || name.starts_with("tv")
    }

    pub fn records(&self) -> BTreeSet<Record> {
        let name = &self.name;
        let mut records = BTreeSet::from([[format!("*.{name}"), "A".into(), "192.0.2.6".into()]]);
        for (rtype, data) in &self.values {
            records.insert([name.clone(), (*rtype).to_owned(), data.clone()]);
        }
        for alias in &self.aliases {
            records.insert([alias.clone(), "CNAME".into(), format!("{name}.ourclub.")]);
        }
        records
    }

    /// Each album with the titles of its songs.
    pub fn albums(&self) -> Vec<(String, Vec<String>)> {
        let songs: Vec<String> = self.songs.iter().map(|number| format!("song{number}")).collect();
        Vec::from_iter((!songs.is_empty()).then(|| (self.title.clone(), songs)))
    }
}
