//! Draws values by hour, with axes, a legend, the values of each hour on hover or focus, and a table.
//!
//! Coordinates are percentages, so a chart fills any width while its text keeps its size. It needs no script.

use djdns_base::time::date;
use maud::{Html, html};

use crate::{markup::format_number, ui};

/// Hours between two labels of the time axis.
const HOURS_PER_LABEL: usize = 6;
/// The share of an hour's width that its bar fills.
const BAR_WIDTH: f64 = 0.7;

/// The unit of a chart's values. Times are drawn as lines on a logarithmic axis, and other values as stacked bars.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ChartUnit {
    Queries,
    Percent,
    Bytes,
    Microseconds,
}

impl ChartUnit {
    /// A value with its unit, in at most three significant digits. Counts are exact.
    pub(crate) fn format(self, value: f64) -> String {
        match self {
            ChartUnit::Queries => format_number(value as u64),
            ChartUnit::Percent => format!("{value:.0}\u{a0}%"),
            ChartUnit::Bytes => format_with_unit(
                value,
                1024.0,
                &["\u{a0}B", "\u{a0}KiB", "\u{a0}MiB", "\u{a0}GiB", "\u{a0}TiB"],
            ),
            ChartUnit::Microseconds => {
                format_with_unit(value, 1000.0, &["\u{a0}µs", "\u{a0}ms", "\u{a0}s"])
            }
        }
    }

    fn format_tick_label(self, value: f64) -> String {
        if self == ChartUnit::Queries {
            format_with_unit(value, 1000.0, &["", "k", "M", "G"])
        } else {
            self.format(value)
        }
    }
}

fn format_with_unit(mut value: f64, base: f64, units: &[&str]) -> String {
    let mut unit = 0;
    while value >= base && unit + 1 < units.len() {
        (value, unit) = (value / base, unit + 1);
    }
    let digits = if value < 100.0 { format!("{value:.1}") } else { format!("{value:.0}") };
    format!("{}{}", digits.strip_suffix(".0").unwrap_or(&digits), units[unit])
}

/// A value for each hour. `None` where nothing was measured.
pub(crate) struct Series {
    pub label: &'static str,
    /// The number of its colour, `--series-N`.
    pub colour: u8,
    pub values: Vec<Option<f64>>,
}

pub(crate) struct Chart<'c> {
    /// The caption of the vertical axis.
    pub caption: &'static str,
    pub unit: ChartUnit,
    /// The start of each hour, oldest first.
    pub hours: &'c [u64],
    pub series: Vec<Series>,
}

/// The values of the grid lines, from the bottom.
struct ValueAxis {
    ticks: Vec<f64>,
    is_logarithmic: bool,
}

impl ValueAxis {
    /// At most four round steps from 0 to at least `most`.
    fn linear(most: f64, unit: ChartUnit) -> ValueAxis {
        let most = match unit {
            ChartUnit::Percent => 100.0,
            ChartUnit::Bytes => most.max(4096.0),
            _ => most.max(4.0),
        };
        let base = if unit == ChartUnit::Bytes {
            1024f64.powf((most / 4.0).log(1024.0).floor())
        } else {
            1.0
        };
        let step = match unit {
            ChartUnit::Percent => 25.0,
            ChartUnit::Bytes => base * (most / 4.0 / base).log2().ceil().exp2(),
            _ => {
                let power = 10f64.powf((most / 4.0).log10().floor());
                [1.0, 2.0, 5.0]
                    .map(|digit| digit * power)
                    .into_iter()
                    .find(|step| 4.0 * step >= most)
                    .unwrap_or(10.0 * power)
            }
        };
        let ticks = (0..=(most / step).ceil() as u32).map(|n| f64::from(n) * step);
        ValueAxis { ticks: ticks.collect(), is_logarithmic: false }
    }

    /// The powers of ten around these values.
    fn logarithmic(least: f64, most: f64) -> ValueAxis {
        let low = least.min(most).max(1.0).log10().floor() as i32;
        let high = (most.max(1.0).log10().ceil() as i32).max(low + 2);
        ValueAxis {
            ticks: (low..=high).map(|power| 10f64.powi(power)).collect(),
            is_logarithmic: true,
        }
    }

    /// The distance of a value from the top, in percent.
    fn y_position(&self, value: f64) -> f64 {
        let scale = |value: f64| if self.is_logarithmic { value.max(1.0).log10() } else { value };
        let low = scale(self.ticks[0]);
        let high = scale(self.ticks[self.ticks.len() - 1]);
        100.0 * (high - scale(value)) / (high - low)
    }
}

fn format_percent(value: f64) -> String {
    format!("{value:.2}%")
}

/// A time of day in UTC. `names.js` writes the local time in its place.
fn format_time_of_day(seconds: u64) -> String {
    date(seconds)[11..16].to_owned()
}

fn render_hour_range(start: u64) -> Html {
    html! { span data-hour=(start) { (format_time_of_day(start)) } "–" span data-hour=(start + 3600) { (format_time_of_day(start + 3600)) } }
}

impl Chart<'_> {
    fn values_at_hour(&self, hour: usize) -> impl Iterator<Item = (&Series, f64)> {
        self.series.iter().filter_map(move |series| Some((series, series.values[hour]?)))
    }

    fn compute_value_axis(&self) -> ValueAxis {
        let hours = 0..self.hours.len();
        if self.unit == ChartUnit::Microseconds {
            let all = hours.flat_map(|hour| self.values_at_hour(hour)).map(|(_, value)| value);
            let (least, most) = all.fold((f64::MAX, 0.0_f64), |(least, most), value| {
                (least.min(value), most.max(value))
            });
            return ValueAxis::logarithmic(least, most);
        }
        let sums = hours.map(|hour| self.values_at_hour(hour).map(|(_, value)| value).sum::<f64>());
        ValueAxis::linear(sums.fold(0.0, f64::max), self.unit)
    }

    /// The position of a point in time, in percent. `hour` counts from the first hour's start.
    fn x_position(&self, hour: f64) -> f64 {
        100.0 * hour / self.hours.len() as f64
    }

    /// The chart with its legend.
    pub(crate) fn render_figure(&self) -> Html {
        let axis = self.compute_value_axis();
        let count = self.hours.len();
        html! {
            figure .chart {
                figcaption {
                    span .axis-title { (self.caption) span data-utc { ", times in UTC" } }
                    @if self.series.len() > 1 {
                        @for series in &self.series { " " span .legend { (render_colour_swatch(series)) (series.label) } }
                    }
                }
                div .plot {
                    svg aria-hidden="true" {
                        @for tick in &axis.ticks {
                            @let y = format_percent(axis.y_position(*tick));
                            line .grid x1="0" x2="100%" y1=(y) y2=(y) {}
                            text .y x="-8" y=(y) dy="4" { (self.unit.format_tick_label(*tick)) }
                        }
                        @for (n, start) in self.hours.iter().enumerate().step_by(HOURS_PER_LABEL) {
                            @let x = format_percent(self.x_position(n as f64));
                            line .grid x1=(x) x2=(x) y1="100%" y2="103%" {}
                            text .x x=(x) y="100%" dy="20" data-hour=(start) { (format_time_of_day(*start)) }
                        }
                        text .now x="100%" y="100%" dy="20" { "now" }
                        @if axis.is_logarithmic { (self.render_lines(&axis)) } @else { (self.render_bars(&axis)) }
                    }
                    div .slots role="group" aria-label={ (self.caption) ". The arrow keys move between hours" } {
                        @for hour in 0..count { (self.render_hover_area(hour, hour + 1 == count)) }
                    }
                }
            }
        }
    }

    fn render_bars(&self, axis: &ValueAxis) -> Html {
        let mut bars = Vec::new();
        for hour in 0..self.hours.len() {
            let mut below = 0.0;
            for (series, value) in self.values_at_hour(hour).filter(|(_, value)| *value > 0.0) {
                let top = axis.y_position(below + value);
                let bottom = axis.y_position(below);
                below += value;
                bars.push(html! {
                    rect class={ "series-" (series.colour) } x=(format_percent(self.x_position(hour as f64 + (1.0 - BAR_WIDTH) / 2.0)))
                        y=(format_percent(top)) width=(format_percent(self.x_position(BAR_WIDTH))) height=(format_percent(bottom - top)) {}
                });
            }
        }
        html! { g { @for bar in bars { (bar) } } }
    }

    fn render_lines(&self, axis: &ValueAxis) -> Html {
        let x = |hour: usize| format_percent(self.x_position(hour as f64 + 0.5));
        html! {
            @for series in &self.series {
                g class={ "series-" (series.colour) } {
                    @for (hour, value) in series.values.iter().enumerate() {
                        @if let Some(value) = value {
                            @let y = format_percent(axis.y_position(*value));
                            @if let Some(Some(next)) = series.values.get(hour + 1) {
                                line x1=(x(hour)) y1=(y) x2=(x(hour + 1)) y2=(format_percent(axis.y_position(*next))) {}
                            }
                            circle cx=(x(hour)) cy=(y) r="3" {}
                        }
                    }
                }
            }
        }
    }

    /// The area of an hour, which shows its values. Only the newest hour is a stop for the Tab key.
    fn render_hover_area(&self, hour: usize, is_newest: bool) -> Html {
        html! {
            div .slot tabindex=(if is_newest { "0" } else { "-1" }) {
                div .tip {
                    strong { (render_hour_range(self.hours[hour])) @if is_newest { ", so far" } }
                    @for (series, value) in self.values_at_hour(hour) {
                        " " span .tip-row { (render_colour_swatch(series)) (series.label) " " b { (self.unit.format(value)) } }
                    }
                    @if self.values_at_hour(hour).next().is_none() { " " span .tip-row { "No data" } }
                }
            }
        }
    }

    /// The values as a table in a fold, newest first.
    pub(crate) fn render_table(&self) -> Html {
        let hours =
            (0..self.hours.len()).rev().filter(|hour| self.values_at_hour(*hour).next().is_some());
        let table = html! {
            div .wide tabindex="0" role="group" aria-label=(self.caption) {
                table .values {
                    thead { tr { th { "Hour" span data-utc { " (UTC)" } } @for series in &self.series { th .number { (series.label) } } } }
                    tbody {
                        @for hour in hours {
                            tr {
                                th scope="row" { (render_hour_range(self.hours[hour])) }
                                @for series in &self.series {
                                    td .number { (series.values[hour].map_or("–".to_owned(), |value| self.unit.format(value))) }
                                }
                            }
                        }
                    }
                }
            }
        };
        ui::collapsible("Show as a table", table)
    }
}

fn render_colour_swatch(series: &Series) -> Html {
    html! { span class={ "swatch series-" (series.colour) } {} }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn labels(axis: &ValueAxis, unit: ChartUnit) -> String {
        axis.ticks
            .iter()
            .map(|tick| unit.format_tick_label(*tick))
            .collect::<Vec<_>>()
            .join(", ")
            .replace('\u{a0}', " ")
    }

    #[test]
    fn an_axis_has_round_steps_with_units() {
        let check = |most, unit, expect: &str| {
            assert_eq!(labels(&ValueAxis::linear(most, unit), unit), expect);
        };
        check(0.0, ChartUnit::Queries, "0, 1, 2, 3, 4");
        check(21.0, ChartUnit::Queries, "0, 10, 20, 30");
        check(1900.0, ChartUnit::Queries, "0, 500, 1k, 1.5k, 2k");
        check(3.0, ChartUnit::Percent, "0 %, 25 %, 50 %, 75 %, 100 %");
        check(1.4e6, ChartUnit::Bytes, "0 B, 512 KiB, 1 MiB, 1.5 MiB");
        let times =
            |least, most| labels(&ValueAxis::logarithmic(least, most), ChartUnit::Microseconds);
        assert_eq!(times(40.0, 23_000.0), "10 µs, 100 µs, 1 ms, 10 ms, 100 ms");
        assert_eq!(times(f64::MAX, 0.0), "1 µs, 10 µs, 100 µs");
    }

    #[test]
    fn bars_are_stacked_to_the_scale_of_the_axis() {
        let series = |colour, value| Series { label: "x", colour, values: vec![None, Some(value)] };
        let series = vec![series(1, 10.0), series(2, 30.0)];
        let chart = Chart { caption: "x", unit: ChartUnit::Queries, hours: &[0, 3600], series };
        let bars = chart.render_bars(&chart.compute_value_axis()).into_string();
        assert!(bars.contains(r#"x="57.50%" y="75.00%" width="35.00%" height="25.00%""#), "{bars}");
        assert!(bars.contains(r#"y="0.00%" width="35.00%" height="75.00%""#), "{bars}");
        assert_eq!(bars.matches("<rect").count(), 2);
    }
}
