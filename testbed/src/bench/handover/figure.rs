//! Chooses the figures of an experiment, and their data.

pub use baton_lab::figure::{Figure, save};

use crate::bench::handover::cell::{Choice, Conditions, Delays};
use crate::bench::handover::outcome::{BASELINE, Measured, Outcome};
use baton_lab::figure::{Bars, Heat, Lines, Plot, Series, Spec, exceedance};
use migration::Protocol;

/// Draws the figures that there is data for: of each study the one that answers its question.
pub fn figures(outcome: &Outcome) -> Vec<Figure> {
    specs(outcome).into_iter().map(Spec::draw).collect()
}

pub(super) fn specs(outcome: &Outcome) -> Vec<Spec> {
    let mut studies: Vec<&str> = outcome.cells.iter().map(|cell| cell.study).collect();
    studies.dedup();
    let mut specs = vec![];
    for study in studies {
        let cells: Vec<&Measured> = outcome
            .cells
            .iter()
            .filter(|cell| cell.study == study && cell.total_us.n > 0)
            .collect();
        specs.extend(match study {
            "grid" => savings(&cells, study),
            "meta" => tails(&cells, study),
            "own" | "variants" => phases(&cells, study),
            _ => None,
        });
    }
    let tail = format!(" Seed {}, logs on {}.", outcome.seed, outcome.environment.disk);
    specs.into_iter().map(|spec| Spec { caption: spec.caption + &tail, ..spec }).collect()
}

/// Where the time goes, a bar for each protocol.
fn phases(cells: &[&Measured], study: &str) -> Option<Spec> {
    let (at, cells) = busiest(cells)?;
    let bar = |cell: &&Measured| {
        let us = &cell.phases_us;
        let lengths =
            [us.invite, us.drain, us.commit_wait, us.between, us.take_over].map(|us| us / 1_000.0);
        (cell.protocol.to_owned(), lengths.to_vec())
    };
    Some(Spec {
        name: format!("{study}-phases"),
        title: "Where the time of a hand-over goes".to_owned(),
        caption: format!(
            "Mean lengths of the phases, {}; {} hand-overs each. Waiting for the commit: Raft alone, after the \
             switch's last answer.",
            words(at),
            least(&cells)
        ),
        plot: Plot::Bars(Bars {
            label: "milliseconds".to_owned(),
            parts: vec![
                "to the cut",
                "draining",
                "waiting for the commit",
                "end_migration on its way",
                "taking over",
            ],
            bars: cells.iter().map(bar).collect(),
        }),
    })
}

/// What the default protocol saves, over delays and loads.
fn savings(cells: &[&Measured], study: &str) -> Option<Spec> {
    let protocol = Protocol::default().name();
    let own: Vec<_> = cells.iter().filter(|cell| cell.protocol == protocol).collect();
    let mut delays: Vec<Delays> = own.iter().map(|cell| cell.conditions.delays).collect();
    let mut rates: Vec<u64> = own.iter().map(|cell| cell.conditions.rate).collect();
    rates.sort_unstable();
    rates.dedup();
    delays.sort_unstable_by_key(|d| (*d != Delays::symmetric(d.source_us), *d));
    delays.dedup();
    let at = |rate: &u64, delays: &Delays| {
        let is =
            |cell: &&&&Measured| (cell.conditions.rate, cell.conditions.delays) == (*rate, *delays);
        own.iter().find(is)?.saving_percent
    };
    let row = |rate| delays.iter().map(|delays| at(rate, delays)).collect();
    let percent: Vec<Vec<Option<f64>>> = rates.iter().map(row).collect();
    percent.iter().flatten().flatten().next()?;
    Some(Spec {
        name: format!("{study}-savings-{protocol}"),
        title: format!("What {protocol} saves against {BASELINE}, in percent of the median hand-over time"),
        caption: "Each field compares two medians of the same run, measured in turns; blue: faster, orange: slower. \
                  One figure: the same delay at source, target and switch."
            .to_owned(),
        plot: Plot::Heat(Heat {
            x_label: "one-way delays dS,dT,dW in milliseconds".to_owned(),
            y_label: "packet-ins a second".to_owned(),
            columns: delays.iter().map(ToString::to_string).collect(),
            rows: rates.iter().map(ToString::to_string).collect(),
            percent,
        }),
    })
}

/// Fixed against Meta: how many hand-overs take longer than so and so.
fn tails(cells: &[&Measured], study: &str) -> Option<Spec> {
    let delayed = cells.iter().filter(|cell| cell.conditions.glitch.probability > 0.0);
    let curve = |cell: &&Measured| Series {
        name: format!("{}, {}", cell.protocol, choice(&cell.conditions)),
        points: exceedance(&cell.totals_us),
    };
    let chosen: Vec<&Measured> = delayed.copied().collect();
    let at = &chosen.first()?.conditions;
    let glitch = at.glitch;
    Some(Spec {
        name: format!("{study}-tail"),
        title: "Fixed against Meta: the tail of hand-over times".to_owned(),
        caption: format!(
            "{} hand-overs each, {}. Each candidate is slow in {} % of the hand-overs, independently: its delays are \
             then {} times as long. All meet the same draws.",
            least(&chosen),
            words(at),
            glitch.probability * 100.0,
            glitch.factor,
        ),
        plot: Plot::Lines(Lines {
            x_label: "milliseconds".to_owned(),
            y_label: "share of hand-overs that took longer".to_owned(),
            series: chosen.iter().map(curve).collect(),
            ..Lines::default()
        }),
    })
}

/// Returns the conditions under which most protocols were compared, the mildest delays first, and their cells.
fn busiest<'a>(cells: &[&'a Measured]) -> Option<(&'a Conditions, Vec<&'a Measured>)> {
    let among = |at: &Conditions| -> Vec<&'a Measured> {
        cells.iter().filter(|cell| cell.conditions == *at).copied().collect()
    };
    let rank = |cell: &&&Measured| {
        let delays = cell.conditions.delays;
        let is_alike = delays == Delays::symmetric(delays.source_us);
        let rate = cell.conditions.rate;
        let mild = u64::MAX - delays.source_us;
        (among(&cell.conditions).len(), !delays.is_zero(), is_alike, mild, rate)
    };
    let best = cells.iter().max_by_key(rank)?;
    Some((&best.conditions, among(&best.conditions)))
}

fn choice(at: &Conditions) -> String {
    match at.choice {
        Choice::Fixed => format!("fixed, one of {}", at.candidates),
        Choice::Meta => format!("meta, k = {}", at.candidates),
    }
}

fn words(at: &Conditions) -> String {
    format!("delays {} ms, {} packet-ins a second, {} nodes", at.delays, at.rate, at.nodes)
}

/// Returns how many hand-overs the least measured of some cells has.
fn least(cells: &[&Measured]) -> usize {
    cells.iter().map(|cell| cell.total_us.n).min().unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::bench::handover::outcome::{compare, tests::measured};

    fn outcome(study: &'static str) -> Outcome {
        let mut cells = vec![];
        for delays in [Delays::default(), Delays::symmetric(1_000), Delays::symmetric(2_000)] {
            cells.push(Measured { study, ..measured("erc", delays, [2, 3, 3]) });
            cells.push(Measured { study, ..measured("elasticon", delays, [4, 4, 5]) });
        }
        compare(&mut cells);
        Outcome { cells, ..Outcome::default() }
    }

    fn spec(study: &'static str) -> Spec {
        let [spec] = <[Spec; 1]>::try_from(specs(&outcome(study))).expect("one figure");
        spec
    }

    #[test]
    fn a_grid_shows_what_is_saved() {
        let spec = spec("grid");
        assert_eq!(spec.name, "grid-savings-erc");
        let Plot::Heat(heat) = &spec.plot else { panic!("{spec:?}") };
        assert_eq!((heat.columns.len(), heat.rows.len()), (3, 1));
        assert!(heat.percent[0][2].is_some_and(|percent| percent > 30.0));
    }

    #[test]
    fn an_experiment_of_ones_own_shows_where_the_time_goes() {
        let spec = spec("own");
        assert_eq!(spec.name, "own-phases");
        assert!(spec.caption.contains("delays 1 ms"), "{}", spec.caption);
    }

    #[test]
    fn every_figure_is_drawn_with_its_caption() {
        for figure in ["grid", "own"].into_iter().flat_map(|study| figures(&outcome(study))) {
            assert!(figure.svg.contains("</svg>") && figure.svg.len() > 2_000, "{}", figure.name);
            assert!(figure.svg.contains("Seed 0"), "{}", figure.name);
        }
    }

    #[test]
    fn nothing_measured_is_nothing_drawn() {
        assert!(figures(&Outcome::default()).is_empty());
    }
}
