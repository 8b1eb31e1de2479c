//! The Prometheus text format, version 0.0.4.
//!
//! Metrics libraries would store the numbers a second time, behind a lock or a table of names. Here they are
//! counted where they occur and only formatted in this module.

use std::{collections::BTreeSet, fmt::Write as _};

/// The Content-Type of the format.
pub(crate) const CONTENT_TYPE: &str = "text/plain; version=0.0.4; charset=utf-8";

/// All series of one metric.
#[derive(Clone, Debug, PartialEq)]
pub struct Family {
    /// `[a-zA-Z_][a-zA-Z0-9_]*`, with its unit, and with `_total` for counters.
    name: &'static str,
    help: &'static str,
    kind: &'static str,
    series: Vec<(Labels, MetricValue)>,
}

/// The labels that distinguish the series of one metric.
pub(crate) type Labels = Vec<(&'static str, String)>;

#[derive(Clone, Debug, PartialEq)]
enum MetricValue {
    Number(f64),
    Histogram(Histogram),
}

/// The distribution of a measured value.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Histogram {
    /// Ascending upper bounds, each with the number of values between the previous bound and this one.
    pub buckets: Vec<(f64, u64)>,
    /// Number of values above the last bound.
    pub more: u64,
    /// Sum of all values.
    pub sum: f64,
}

impl Family {
    /// Creates a metric that only grows while the process runs.
    pub fn counter(name: &'static str, help: &'static str) -> Family {
        Family { name, help, kind: "counter", series: Vec::new() }
    }

    /// Creates a metric that can also decrease.
    pub fn gauge(name: &'static str, help: &'static str) -> Family {
        Family { name, help, kind: "gauge", series: Vec::new() }
    }

    /// Creates a metric for a distribution.
    pub fn histogram(name: &'static str, help: &'static str) -> Family {
        Family { name, help, kind: "histogram", series: Vec::new() }
    }

    /// Adds a series without labels.
    #[must_use]
    pub fn is(self, value: f64) -> Family {
        self.with(Vec::new(), value)
    }

    /// Adds a series.
    #[must_use]
    pub fn with(mut self, labels: Labels, value: f64) -> Family {
        self.series.push((labels, MetricValue::Number(value)));
        self
    }

    /// Adds one series per value of a label.
    #[must_use]
    pub fn by(
        mut self,
        label: &'static str,
        values: impl IntoIterator<Item = (String, f64)>,
    ) -> Family {
        let one = |(value, number)| (vec![(label, value)], MetricValue::Number(number));
        self.series.extend(values.into_iter().map(one));
        self
    }

    /// Removes a label. Of series that differ only in that label the first stays, because Prometheus refuses duplicates.
    pub fn remove_label(&mut self, label: &str) {
        let mut seen = BTreeSet::new();
        self.series.retain_mut(|(labels, _)| {
            labels.retain(|(name, _)| *name != label);
            seen.insert(labels.clone())
        });
    }

    /// Adds a histogram.
    #[must_use]
    pub fn spread(mut self, labels: Labels, histogram: Histogram) -> Family {
        self.series.push((labels, MetricValue::Histogram(histogram)));
        self
    }
}

/// Formats the metrics. Those without a series are left out.
pub(crate) fn text(families: &[Family]) -> String {
    let mut out = String::new();
    for family in families.iter().filter(|family| !family.series.is_empty()) {
        let Family { name, help, kind, series } = family;
        let help = help.replace('\\', "\\\\").replace('\n', "\\n");
        // Writing to a string cannot fail.
        let _ = writeln!(out, "# HELP {name} {help}\n# TYPE {name} {kind}");
        for (labels, value) in series {
            match value {
                MetricValue::Number(number) => {
                    write_sample_line(&mut out, name, "", labels, None, *number);
                }
                MetricValue::Histogram(histogram) => {
                    write_histogram(&mut out, name, labels, histogram);
                }
            }
        }
    }
    out
}

fn write_histogram(out: &mut String, name: &str, labels: &Labels, histogram: &Histogram) {
    let mut count = 0;
    for (bound, within) in &histogram.buckets {
        count += within;
        write_sample_line(out, name, "_bucket", labels, Some(&bound.to_string()), count as f64);
    }
    count += histogram.more;
    write_sample_line(out, name, "_bucket", labels, Some("+Inf"), count as f64);
    write_sample_line(out, name, "_sum", labels, None, histogram.sum);
    write_sample_line(out, name, "_count", labels, None, count as f64);
}

fn write_sample_line(
    out: &mut String,
    name: &str,
    ending: &str,
    labels: &Labels,
    bound: Option<&str>,
    value: f64,
) {
    let escaped = |text: &str| text.replace('\\', "\\\\").replace('"', "\\\"").replace('\n', "\\n");
    let labels = labels.iter().map(|(label, value)| (*label, value.as_str()));
    let labels: Vec<String> = labels
        .chain(bound.map(|bound| ("le", bound)))
        .map(|(label, value)| format!("{label}=\"{}\"", escaped(value)))
        .collect();
    let labels =
        if labels.is_empty() { String::new() } else { format!("{{{}}}", labels.join(",")) };
    let _ = writeln!(out, "{name}{ending}{labels} {value}");
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn metrics_have_the_prometheus_format() {
        let odd = vec![("page", "a\"b\\c\nd".to_owned())];
        let families = [
            Family::counter("x_total", "One\nline \\ more.").is(3.0),
            Family::gauge("y_seconds", "Two.").by("at", [("a".to_owned(), 0.25)]).with(odd, 1.0),
            Family::gauge("z", "Nothing."),
        ];
        let expect = "\
# HELP x_total One\\nline \\\\ more.
# TYPE x_total counter
x_total 3
# HELP y_seconds Two.
# TYPE y_seconds gauge
y_seconds{at=\"a\"} 0.25
y_seconds{page=\"a\\\"b\\\\c\\nd\"} 1
";
        assert_eq!(text(&families), expect);
    }

    #[test]
    fn a_removed_label_leaves_no_duplicates() {
        let labels = |id: &str| vec![("page", "club".to_owned()), ("id", id.to_owned())];
        let mut family = Family::gauge("x", "X.").with(labels("1"), 1.0).with(labels("2"), 2.0);
        family.remove_label("id");
        assert_eq!(text(&[family]), "# HELP x X.\n# TYPE x gauge\nx{page=\"club\"} 1\n");
    }

    #[test]
    fn histogram_buckets_are_cumulative() {
        let histogram = Histogram { buckets: vec![(0.001, 2), (0.5, 3)], more: 1, sum: 4.5 };
        let labels = vec![("from", "cache".to_owned())];
        let family = Family::histogram("t_seconds", "Time.").spread(labels, histogram);
        let expect = "\
# HELP t_seconds Time.
# TYPE t_seconds histogram
t_seconds_bucket{from=\"cache\",le=\"0.001\"} 2
t_seconds_bucket{from=\"cache\",le=\"0.5\"} 5
t_seconds_bucket{from=\"cache\",le=\"+Inf\"} 6
t_seconds_sum{from=\"cache\"} 4.5
t_seconds_count{from=\"cache\"} 6
";
        assert_eq!(text(&[family]), expect);
    }
}
