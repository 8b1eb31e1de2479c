//! The fuzz targets of private parsers, for the crate in `.fuzz`. The targets of public parsers are in `tests/fuzz`.
//!
//! Each parser has a module `fuzz`, whose `run` must not panic on any bytes, and whose `seeds` are valid inputs.

mod control_request;
mod light_copy;

macro_rules! targets {
    ($($name:ident => $($module:ident)::+,)*) => {
        $(pub fn $name(bytes: &[u8]) {
            $($module)::+::run(bytes);
        })*

        #[cfg(test)]
        fn targets() -> Vec<tests::Target> {
            vec![$((stringify!($name), $name, $($module)::+::seeds())),*]
        }
    };
}

targets! {
    site_index => djdns_sites::fuzz,
    site_rules => djdns_sites::rules::fuzz,
    site_text => djdns_sites::findings::fuzz,
    krpc_message => djdns_discovery::dht::fuzz,
    search_note => djdns_discovery::port_search::note::fuzz,
    pcp_response => djdns_network::upnp::pcp::fuzz,
    relay_datagram => djdns_network::relay::fuzz,
    service_request => djdns_services::fuzz,
    gateway_pass => djdns_gateway::pass::fuzz,
    delegated_response => djdns_dns::forward::bailiwick::fuzz,
    light_copy => self::light_copy,
    dyndns_request => djdns_updates::http::fuzz,
    incremental_bundle => djdns_governance::increment::fuzz,
    music_file => djdns_music::client::tags::fuzz,
    control_request => self::control_request,
}

#[cfg(test)]
mod tests {
    use std::{env, fs, path::Path};

    use proptest::{
        collection::vec,
        prelude::any,
        sample::Index,
        test_runner::{Config, TestRunner},
    };

    use super::targets;

    /// A name, a body and seeds.
    pub(crate) type Target = (&'static str, fn(&[u8]), Vec<Vec<u8>>);

    /// `DJDNS_FUZZ_SEEDS=DIR` also writes the seeds as a libFuzzer corpus.
    #[test]
    fn no_target_panics_on_seeds_and_small_changes() {
        for (name, run, seeds) in targets() {
            for (number, seed) in seeds.iter().enumerate() {
                if let Some(corpus) = env::var_os("DJDNS_FUZZ_SEEDS") {
                    let folder = Path::new(&corpus).join(name);
                    fs::create_dir_all(&folder).unwrap();
                    fs::write(folder.join(number.to_string()), seed).unwrap();
                }
                run(seed);
            }
            let changes = (any::<Index>(), vec((any::<Index>(), any::<u8>()), 1..4));
            let config = Config { cases: 300, failure_persistence: None, ..Config::default() };
            let result = TestRunner::new(config).run(&changes, |(seed, changes)| {
                let mut input = seed.get(&seeds).clone();
                changes.iter().for_each(|(at, byte)| *at.get_mut(&mut input) = *byte);
                run(&input);
                Ok(())
            });
            assert!(result.is_ok(), "{name}: {result:?}");
        }
    }

    #[test]
    fn every_target_has_a_libfuzzer_program() {
        let manifest = include_str!("../../.fuzz/Cargo.toml");
        for (name, ..) in targets() {
            assert!(manifest.contains(&format!("fuzz_targets/private/{name}.rs")), "{name}");
        }
    }
}
