//! The commands that repeat a simulation.

pub fn scenario_replay_command(name: &str, seed: u64) -> String {
    format!("djdns simulate {name} --seed {seed}")
}

pub fn scale_replay_command(nodes: usize, seed: u64) -> String {
    format!("djdns simulate --nodes {nodes} --seed {seed}")
}

pub fn describe_unknown_scenario(name: &str) -> String {
    format!("there is no scenario `{name}`. `djdns simulate --list` shows all")
}
