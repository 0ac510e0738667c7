//! Trials summed up: a line for each protocol, victim, fault and phase.

use super::trial::{Ended, Trial};
use std::collections::BTreeMap;

/// A table in Markdown.
#[derive(Debug, Default)]
pub(crate) struct Table {
    lines: Vec<Vec<Trial>>,
}

impl Table {
    /// Returns the table of `trials`, in the order in which their cases came first.
    pub(crate) fn of<'a>(trials: impl IntoIterator<Item = &'a Trial>) -> Self {
        let mut table = Self::default();
        for trial in trials {
            match table.lines.iter_mut().find(|line| case(&line[0]) == case(trial)) {
                Some(line) => line.push(trial.clone()),
                None => table.lines.push(vec![trial.clone()]),
            }
        }
        table
    }

    /// Returns it as Markdown.
    pub(crate) fn markdown(&self) -> String {
        self.lines.iter().fold(HEADINGS.to_owned(), |text, trials| text + &line(trials))
    }
}

fn case(trial: &Trial) -> [&str; 4] {
    [&trial.protocol, &trial.fault, &trial.victim, trial.phase]
}

fn line(trials: &[Trial]) -> String {
    let sum = |of: fn(&Trial) -> u64| trials.iter().map(of).sum::<u64>();
    let max_ms = |us: fn(&Trial) -> u64| trials.iter().map(us).max().unwrap_or(0) / 1_000;
    let mut ended = BTreeMap::<Ended, u64>::new();
    trials.iter().for_each(|trial| *ended.entry(trial.ended).or_default() += 1);
    let ended: Vec<_> = ended.iter().map(|(ended, n)| format!("{n} {}", ended.name())).collect();
    let wrong = sum(|it| u64::from(!it.wrong.is_empty()));
    format!(
        "| {} | {} | {} | {} | {} | {} | {} | {} | {} |\n",
        case(&trials[0]).join(" | "),
        ended.join(", "),
        sum(|it| it.lost),
        sum(|it| it.unheard_by_survivors),
        sum(|it| it.unheard),
        sum(|it| it.twice),
        max_ms(|it| it.recovery_us),
        max_ms(|it| it.longest_gap_us),
        if wrong == 0 { "-".to_owned() } else { wrong.to_string() }
    )
}

const HEADINGS: &str = "\
| protocol | fault | victim | phase | ended | lost | lost in a permitted gap | nobody to ask | twice | recovery, ms | longest gap, ms | wrong |\n\
|---|---|---|---|---|---:|---:|---:|---:|---:|---:|---:|\n";

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn trials_of_one_case_are_one_line() {
        let trial = |ended, twice, gap| Trial {
            protocol: "erc".to_owned(),
            victim: "source".to_owned(),
            fault: "kill".to_owned(),
            phase: "marker",
            ended,
            over_ms: 1,
            answered: 10,
            lost: 0,
            unheard_by_survivors: 2,
            unheard: 0,
            twice,
            reordered: 0,
            recovery_us: gap,
            longest_gap_us: gap,
            stalls: 0,
            wrong: vec![],
        };
        let trials = [trial(Ended::Done, 1, 5_000), trial(Ended::Aborted, 2, 7_000)];
        let text = Table::of(&trials).markdown();
        let line =
            "| erc | kill | source | marker | 1 done, 1 aborted | 0 | 4 | 0 | 3 | 7 | 7 | - |";
        assert_eq!(text.lines().skip(2).collect::<Vec<_>>(), [line]);
    }
}
