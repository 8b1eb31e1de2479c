//! The inbox of a page: acknowledged letters survive every crash, and none is read in part.
//!
//! A disk in memory crashes at every operation and every byte, and comes back in every way of [`Survival`].
//! It follows the rules of POSIX, and then the rules of Windows.

use std::assert_matches;
use std::collections::BTreeMap;

use djdns_base::id::Id;
use djdns_store::{
    PetitionBox, Store, StoreError,
    fake::{FakeDisk, Survival},
};

use super::fixtures::{Crash, DIR, NONCE, id_of, named, open, page, read, try_open};

/// One call of an inbox.
#[derive(Clone, Copy, Debug)]
enum Deed {
    Found(&'static str),
    Put(&'static str, &'static str, &'static str),
    Remove(&'static str, &'static str),
    Forget(&'static str),
}

/// The letters of each page.
type World = BTreeMap<Id, BTreeMap<Id, Vec<u8>>>;

fn after(world: &World, deed: Deed) -> World {
    let mut world = world.clone();
    match deed {
        Deed::Found(name) => _ = world.insert(page(name), BTreeMap::new()),
        Deed::Put(name, letter, text) => {
            let inbox = world.entry(page(name)).or_default();
            inbox.insert(id_of(letter), text.as_bytes().to_vec());
        }
        Deed::Remove(name, letter) => {
            _ = world.entry(page(name)).or_default().remove(&id_of(letter));
        }
        Deed::Forget(name) => _ = world.remove(&page(name)),
    }
    world
}

fn carry_out(store: &Store, deed: Deed) -> Result<(), StoreError> {
    match deed {
        Deed::Found(name) => store.found(&page(name), NONCE, [named("genesis")]),
        Deed::Put(name, letter, text) => {
            store.put_letter(PetitionBox::Inbox, &page(name), &id_of(letter), text.as_bytes())
        }
        Deed::Remove(name, letter) => {
            store.remove_letter(PetitionBox::Inbox, &page(name), &id_of(letter))
        }
        Deed::Forget(name) => store.forget(&page(name)),
    }
}

fn a_life() -> [Deed; 9] {
    [
        Deed::Found("ct."),
        Deed::Put("ct.", "one", "please"),
        Deed::Put("ct.", "two", "me too"),
        Deed::Put("ct.", "one", "please, and it is refused"),
        Deed::Found("ff."),
        Deed::Put("ff.", "one", "the same there"),
        Deed::Remove("ct.", "two"),
        Deed::Forget("ff."),
        Deed::Put("ct.", "three", "again"),
    ]
}

fn world(store: &Store) -> World {
    let inbox = |page: Id| {
        let letters = store.letters(PetitionBox::Inbox, &page).expect("the inbox reads");
        assert_eq!(letters.damaged, Vec::<std::path::PathBuf>::new());
        (page, letters.sound.into_iter().collect())
    };
    store.pages().expect("pages are listed").into_iter().map(inbox).collect()
}

/// Runs the calls until the disk crashes. Returns the acknowledged state, and the state with the call that
/// was under way.
fn live(disk: &FakeDisk) -> (World, World) {
    let mut world = World::new();
    let Ok((store, _)) = try_open(disk) else { return (world.clone(), world) };
    for deed in a_life() {
        let next = after(&world, deed);
        if carry_out(&store, deed).is_err() {
            return (world, next);
        }
        world = next;
    }
    (world.clone(), world)
}

#[test]
#[ignore = "computes for long: tests/run heavy"]
fn a_crash_loses_no_acknowledged_letter() {
    let mut stops = 0;
    for crash in Crash::all(|disk| {
        live(disk).0 == a_life().into_iter().fold(World::new(), |world, deed| after(&world, deed))
    }) {
        let disk = crash.disk();
        let (acknowledged, under_way) = live(&disk);
        for survival in Survival::all() {
            let story = format!("{crash:?}, {survival:?}");
            let (store, _) = open(&disk.reboot(survival));
            let found = world(&store);
            assert!(found == acknowledged || found == under_way, "{story}: {found:?}");
            for page in found.keys() {
                store
                    .put_letter(PetitionBox::Inbox, page, &id_of("after"), b"it goes on")
                    .expect(&story);
            }
            stops += 1;
        }
    }
    assert!(stops > 1000, "{stops} crashes were tried");
}

#[test]
fn a_full_disk_refuses_letters_and_keeps_the_others() {
    let disk = FakeDisk::new();
    let (store, _) = open(&disk);
    carry_out(&store, Deed::Found("ct.")).expect("there is room");
    carry_out(&store, Deed::Put("ct.", "one", "please")).expect("there is room");
    let before = world(&store);
    disk.set_space(Some(0));
    for deed in [Deed::Put("ct.", "one", "please, refused"), Deed::Put("ct.", "two", "me too")] {
        let refused = carry_out(&store, deed);
        assert_matches!(refused, Err(StoreError::DiskFull { .. }));
        assert_eq!(world(&store), before);
    }
    disk.set_space(None);
    carry_out(&store, Deed::Remove("ct.", "one")).expect("it is removed");
    assert!(world(&store)[&page("ct.")].is_empty());
    assert!(carry_out(&store, Deed::Remove("ct.", "one")).is_err(), "there is none");
}

#[test]
fn a_damaged_letter_is_named_and_the_others_are_read() {
    let disk = FakeDisk::new();
    let (store, _) = open(&disk);
    carry_out(&store, Deed::Found("ct.")).expect("there is room");
    for letter in ["one", "two"] {
        carry_out(&store, Deed::Put("ct.", letter, "please")).expect("there is room");
    }
    let dir = std::path::Path::new(DIR).join("pages").join(page("ct.").to_string()).join("inbox");
    let path = dir.join(id_of("one").to_string());
    let sound = disk.bytes(&path);
    for (at, _) in sound.iter().enumerate() {
        let mut damaged = sound.clone();
        damaged[at] ^= 1;
        disk.set_bytes(&path, &damaged);
        let letters = store.letters(PetitionBox::Inbox, &page("ct.")).expect("the inbox reads");
        assert_eq!(letters.damaged, std::slice::from_ref(&path), "byte {at}");
        assert_eq!(letters.sound, [(id_of("two"), b"please".to_vec())]);
    }
}

#[test]
fn an_inbox_is_deleted_with_its_page() {
    let (store, _) = open(&FakeDisk::new());
    carry_out(&store, Deed::Found("ct.")).expect("there is room");
    carry_out(&store, Deed::Put("ct.", "one", "please")).expect("there is room");
    assert_eq!(read(&store, &page("ct.")), [named("genesis")]);
    assert_eq!(store.find(&id_of("one")).expect("it is looked for"), None);
    carry_out(&store, Deed::Forget("ct.")).expect("it is forgotten");
    let gone = carry_out(&store, Deed::Put("ct.", "one", "please"));
    assert_matches!(gone, Err(StoreError::NoSuchPage(_)));
    carry_out(&store, Deed::Found("ct.")).expect("it is founded again");
    assert_eq!(world(&store)[&page("ct.")], BTreeMap::new());
}
