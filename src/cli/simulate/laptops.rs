//! `djdns simulate --laptops`: days until a change is final among laptops, as a table.

use djdns_client::{ClientError, Result};
use djdns_simulation::{
    laptops,
    laptops::{DAYS_MAX, LaptopSimReport},
};

use crate::{
    context::CommandContext,
    output,
    table::{TextTable, number_cell, text_cell},
};

/// Measures pages with these numbers of participants.
pub(crate) fn run(
    participants: &[u32],
    seed: u64,
    seeds: u64,
    context: &mut CommandContext,
) -> Result<()> {
    let settings = participants.iter().flat_map(|count| laptops::configs_to_compare(*count));
    let reports: Vec<LaptopSimReport> =
        settings.map(|setting| laptops::run_seeds(setting, seed, seeds)).collect();
    match context.json {
        true => output::print_json(&reports)?,
        false => context.print_paged(&build_table(&reports).render(context.style))?,
    }
    let fork = reports
        .iter()
        .find_map(|report| Some((report.setting.participants, report.forks.first()?)));
    fork.map_or(Ok(()), |(count, seed)| {
        let again = format!("djdns simulate --laptops {count} --seed {seed}");
        Err(ClientError::refused(format!(
            "two different seals were made at one height. To repeat the run: {again}"
        )))
    })
}

fn build_table(reports: &[LaptopSimReport]) -> TextTable {
    let heads = [
        "laptops",
        "mailbox",
        "dishonest",
        "lost",
        "median days",
        "worst days",
        "no seal",
        "forks",
    ];
    let days = |days: Option<f64>| {
        number_cell(days.map_or(format!("over {DAYS_MAX}"), |days| format!("{days:.1}")))
    };
    let mut table = TextTable::new(heads);
    for LaptopSimReport { setting, seeds, forks, undecided, median_days, worst_days, .. } in reports
    {
        table.add_row([
            number_cell(setting.participants),
            text_cell(if setting.mailbox { "yes" } else { "no" }),
            number_cell(setting.liars),
            number_cell(setting.lost),
            days(*median_days),
            days(*worst_days),
            number_cell(format!("{undecided} of {seeds}")),
            number_cell(forks.len()),
        ]);
    }
    table
}
