//! Changes of names do what their authors meant: in random stories, and in examples.
//!
//! ```sh
//! cargo test --test changes                                                    # a few seeds, without daemons
//! DJDNS_SEED=7 DJDNS_SEEDS=1 cargo test --test changes without_daemons         # one seed
//! DJDNS_SEEDS=500 cargo test --test changes without_daemons
//! DJDNS_SEEDS=1000 cargo test --test changes form_stories                      # the console's forms, and the cards
//! DJDNS_SEEDS=50 cargo test --test changes with_daemons -- --ignored
//! ```
//!
//! Keys are new in each run, so a tie between two proposals can end either way. A failure prints its story as commands.

#![cfg(target_os = "linux")]

mod changes {
    mod batches;
    mod cards;
    pub mod club;
    mod corrections;
    mod form_stories;
    mod history;
    mod ids;
    mod library;
    mod members;
    mod moved_names;
    mod name_lists;
    mod objections;
    mod old_votes;
    mod questions;
    mod random_stories;
    mod reasons;
    mod references;
    mod removals;
    mod requests;
    mod retries;
    mod secrets;
    mod seeds;
    mod shares;
    mod side_effects;
    mod subpages;
    mod taken_back;
    mod typed_records;
    mod wildcards;
    mod zone_files;
}
mod support;
