//! The commands that repeat a simulation.

pub(crate) fn repeat_scenario(name: &str, seed: u64) -> String {
    format!("djdns simulate {name} --seed {seed}")
}

pub(crate) fn repeat_scale(nodes: usize, seed: u64) -> String {
    format!("djdns simulate --nodes {nodes} --seed {seed}")
}

pub(crate) fn no_scenario(name: &str) -> String {
    format!("there is no scenario `{name}`. `djdns simulate --list` shows all")
}
