//! Summary of a migration: its nodes, its protocol, the duration of its phases, and the candidates' answers.

use super::chart::Parties;
use super::out::{self, Colour, duration_us, list};
use baton_proto::admin::{Candidate, Migration, Phases};
use baton_server::marks_from;
use migration::protocol::Probe;
use migration::{NodeId, Protocol};

/// Returns the description of a migration, without its sequence chart.
pub(super) fn describe(record: &Migration) -> String {
    let mut text = format!(
        "migration  {} of switch {}: {}{}\nbridge     {}\nprotocol   {}{}\nnodes      {}\n\
         asked by   {} at {}{}\n",
        record.id,
        record.dpid,
        record.state,
        record.aborted_because.as_ref().map(|why| format!(", {why}")).unwrap_or_default(),
        out::bridge_of(&record.dpid),
        record.protocol,
        choice(record),
        nodes(record),
        record.actor,
        out::moment(record.started_at_ms),
        out::because(&record.reason),
    );
    text.extend(deviations(record).iter().map(|note| format!("note       {note}\n")));
    if let Some(phases) = &record.phases {
        text += &phase_bars(phases, commits_first(record));
        text += &format!(
            "window     {}: {} waited at node {}\n",
            duration_us(phases.window_us),
            packet_ins(record.buffered),
            record.winner.unwrap_or_default(),
        );
        if record.backlog_moved > 0 {
            text +=
                &format!("backlog    {} moved with the switch\n", packet_ins(record.backlog_moved));
        }
        if record.shed > 0 {
            text += &format!("lost       {}, dropped under overload\n", packet_ins(record.shed));
        }
        text += &probes(record);
        let sent: u64 = record.messages.values().sum();
        text += &format!("messages   {sent}, and {} bytes of state\n", record.state_bytes);
    }
    text
}

/// Names the rule of a race. With one candidate, it has no effect.
fn choice(record: &Migration) -> String {
    if record.candidates.len() < 2 {
        return String::new();
    }
    format!(", winner chosen by --rule {}", record.rule)
}

fn packet_ins(count: u64) -> String {
    format!("{count} packet-in{}", if count == 1 { "" } else { "s" })
}

/// Returns why a migration has no sequence chart.
pub(super) fn without_chart(record: &Migration) -> String {
    match record.state.as_str() {
        "aborted" => "no chart: an aborted migration records no times\n",
        "done" => "no chart: the new owner has recorded no times\n",
        _ => "no chart yet: times are recorded when the migration is done\n",
    }
    .to_owned()
}

/// Returns the nodes of the hand-over, or `None` while there is no winner.
pub(super) fn parties(record: &Migration) -> Option<Parties> {
    Some(Parties {
        source: NodeId(record.source),
        winner: NodeId(record.winner?),
        candidates: record.candidates.iter().map(|it| NodeId(it.node)).collect(),
    })
}

/// Returns the nodes that may take a switch, in words.
pub(super) fn candidates(record: &Migration) -> String {
    let nodes: Vec<u64> = record.candidates.iter().map(|it| it.node).collect();
    let one_of = if nodes.len() > 1 { "one of " } else { "" };
    format!("{one_of}{}", list(&nodes))
}

fn nodes(record: &Migration) -> String {
    let Migration { source, .. } = record;
    match record.winner {
        None => format!("from {source} to {}", candidates(record)),
        Some(winner) if record.candidates.len() == 1 && record.candidates[0].node == winner => {
            format!("from {source} to {winner}")
        }
        Some(winner) => {
            let asked: Vec<u64> = record.candidates.iter().map(|it| it.node).collect();
            format!("from {source} to {winner}; candidates: {}", list(&asked))
        }
    }
}

/// Returns notes on unexpected events.
fn deviations(record: &Migration) -> Vec<String> {
    let mut notes = Vec::new();
    if record.state == "aborted" {
        notes.push(match record.winner {
            Some(winner) => {
                format!("the cluster chose node {winner}, which has not taken the switch over")
            }
            None => format!("nothing has moved: node {} kept the switch", record.source),
        });
    }
    let marks = marks_from(record);
    if let (Some(parties), false) = (parties(record), marks.is_empty()) {
        let Parties { source, winner, .. } = parties;
        if let Some(chosen) = parties.chosen(&marks).filter(|chosen| *chosen != winner) {
            notes.push(format!(
                "node {chosen} was chosen and then failed: node {winner} has taken its place"
            ));
        }
        if !marks.iter().any(|mark| mark.node == source) {
            notes.push(format!(
                "node {source} has not reported its steps, so their times are missing"
            ));
        }
    }
    notes
}

/// Returns whether the protocol commits before it starts, because there is nothing to choose.
fn commits_first(record: &Migration) -> bool {
    let protocol = record.protocol.parse::<Protocol>();
    protocol.is_ok_and(|protocol| protocol.table().probe == Probe::None)
}

/// Draws each phase as a bar on a common time axis.
fn phase_bars(phases: &Phases, commits_first: bool) -> String {
    let &Phases { invite_us, drain_us, take_over_us, commit_us, total_us, .. } = phases;
    let mut text = format!("took       {}\n", duration_us(total_us));
    // The phase before the drain, and the duration of the drain without that phase.
    let (first, first_us, drain_us, note) = if commits_first {
        (
            "commit",
            invite_us + commit_us.min(drain_us),
            drain_us.saturating_sub(commit_us),
            String::new(),
        )
    } else {
        ("invite", invite_us, drain_us, format!("  commit {}", duration_us(commit_us)))
    };
    let mut from = 0;
    for (name, us, note) in [
        ("open", phases.open_us, ""),
        ("prepare", phases.prepare_us, ""),
        (first, first_us, ""),
        ("drain", drain_us, note.as_str()),
        ("transit", phases.transit_us, ""),
        ("take over", take_over_us, ""),
    ] {
        if us > 0 {
            let bar = bar(from, us, total_us);
            text += &format!("  {name:<10} {:>10}  |{bar}|{note}\n", duration_us(us));
        }
        from += us;
    }
    text
}

/// Lists the candidates' answers with bars, if the protocol asks for any.
fn probes(record: &Migration) -> String {
    let longest = record.candidates.iter().filter_map(|it| it.probe_us).max();
    if longest.is_none() && record.candidates.len() < 2 {
        return String::new();
    }
    let mut text = "response time of each candidate\n".to_owned();
    for &Candidate { node, probe_us } in &record.candidates {
        let (time, bar) = match probe_us {
            Some(us) => (duration_us(us), bar(0, us, longest.unwrap_or_default())),
            None => ("-".to_owned(), " ".repeat(BAR)),
        };
        let won = record.winner == Some(node);
        let note = match probe_us {
            _ if won && record.candidates.len() > 1 => out::paint("  winner", Colour::Green),
            None if !won => "  no answer during the race".to_owned(),
            Some(_) | None => String::new(),
        };
        text += format!("  node {node:<5} {time:>10}  |{bar}|{note}").trim_end();
        text += "\n";
    }
    text
}

/// Returns a bar from `from` to `from + length` on an axis of length `whole`, at least one character wide.
fn bar(from: u64, length: u64, whole: u64) -> String {
    // A migration's deadline limits these times to minutes, so no product overflows.
    let place = |us: u64| (us.saturating_mul(BAR as u64) / whole.max(1)) as usize;
    let start = place(from).min(BAR - 1);
    let end = place(from.saturating_add(length)).clamp(start + 1, BAR);
    format!("{}{}{}", " ".repeat(start), "=".repeat(end - start), " ".repeat(BAR - end))
}

/// Width of the axis, in characters.
const BAR: usize = 24;

#[cfg(test)]
mod tests {
    use super::*;
    use baton_proto::admin::Mark;

    fn record(candidates: &[(u64, Option<u64>)], winner: Option<u64>, state: &str) -> Migration {
        let candidate = |&(node, probe_us): &(u64, Option<u64>)| Candidate { node, probe_us };
        Migration {
            id: 7,
            dpid: "000000000000000a".to_owned(),
            protocol: "erc".to_owned(),
            rule: "score".to_owned(),
            source: 1,
            winner,
            candidates: candidates.iter().map(candidate).collect(),
            state: state.to_owned(),
            token: 4,
            actor: "me@here".to_owned(),
            ..Migration::default()
        }
    }

    fn done(candidates: &[(u64, Option<u64>)], winner: u64) -> Migration {
        let phases = Phases {
            open_us: 300,
            prepare_us: 100,
            transit_us: 200,
            invite_us: 500,
            drain_us: 1_000,
            take_over_us: 300,
            commit_us: 900,
            window_us: 1_400,
            total_us: 2_400,
        };
        Migration {
            phases: Some(phases),
            buffered: 3,
            shadowed: 4,
            state_bytes: 5,
            messages: [("start".to_owned(), 3)].into(),
            reason: "a test".to_owned(),
            ..record(candidates, Some(winner), "done")
        }
    }

    fn mark(node: u64, message: &str, peer: u64) -> Mark {
        Mark {
            at_us: 5,
            node,
            what: "sent".to_owned(),
            message: Some(message.to_owned()),
            peer: Some(peer),
        }
    }

    #[track_caller]
    fn assert_lines(text: &str, expected: &[&str]) {
        assert!(text.lines().all(|line| line.len() <= 80), "it fits a terminal:\n{text}");
        assert_eq!(text.lines().collect::<Vec<_>>(), expected, "\n{text}");
    }

    #[test]
    fn a_race_shows_where_the_time_went_and_who_answered_when() {
        let candidates = [(2, Some(1_900)), (3, Some(475)), (4, None)];
        assert_lines(
            &describe(&done(&candidates, 3)),
            &[
                "migration  7 of switch 000000000000000a: done",
                "bridge     s10",
                "protocol   erc, winner chosen by --rule score",
                "nodes      from 1 to 3; candidates: 2,3,4",
                "asked by   me@here at 1970-01-01T00:00:00.000Z: a test",
                "took       2.400 ms",
                "  open           300 us  |===                     |",
                "  prepare        100 us  |   =                    |",
                "  invite         500 us  |    =====               |",
                "  drain        1.000 ms  |         ==========     |  commit 900 us",
                "  transit        200 us  |                   ==   |",
                "  take over      300 us  |                     ===|",
                "window     1.400 ms: 3 packet-ins waited at node 3",
                "response time of each candidate",
                "  node 2       1.900 ms  |========================|",
                "  node 3         475 us  |======                  |  winner",
                "  node 4              -  |                        |  no answer during the race",
                "messages   3, and 5 bytes of state",
            ],
        );
    }

    #[test]
    fn a_commit_that_comes_first_is_a_phase_of_its_own() {
        let phases = Phases {
            drain_us: 11_000,
            commit_us: 8_000,
            take_over_us: 1_000,
            total_us: 12_000,
            window_us: 300,
            ..Phases::default()
        };
        let direct = Migration {
            protocol: "direct".to_owned(),
            rule: "first".to_owned(),
            phases: Some(phases),
            ..done(&[(3, None)], 3)
        };
        let text = describe(&direct);
        let bars: String = text.lines().skip(5).take(3).map(|line| format!("{line}\n")).collect();
        assert_lines(
            &bars,
            &[
                "took       12.000 ms",
                "  commit       8.000 ms  |================        |",
                "  drain        3.000 ms  |                ======  |",
            ],
        );
    }

    #[test]
    fn a_protocol_that_asks_for_no_answer_shows_none() {
        let alone = describe(&done(&[(2, None)], 2));
        assert!(
            alone.contains("nodes      from 1 to 2\n") && !alone.contains("response"),
            "{alone}"
        );
        let answered = describe(&done(&[(2, Some(250))], 2));
        assert!(answered.contains("  node 2         250 us  |"), "{answered}");
    }

    #[test]
    fn deviations_are_noted() {
        let because = Some("no candidate answered in time".to_owned());
        let aborted = Migration {
            aborted_because: because,
            ..record(&[(2, None), (3, None)], None, "aborted")
        };
        assert_lines(
            &describe(&aborted),
            &[
                "migration  7 of switch 000000000000000a: aborted, no candidate answered in time",
                "bridge     s10",
                "protocol   erc, winner chosen by --rule score",
                "nodes      from 1 to one of 2,3",
                "asked by   me@here at 1970-01-01T00:00:00.000Z",
                "note       nothing has moved: node 1 kept the switch",
            ],
        );
        let replaced = Migration {
            marks: vec![mark(1, "end_migration", 2), mark(3, "collect", 1)],
            ..done(&[(2, Some(250)), (3, None)], 3)
        };
        let expected = "note       node 2 was chosen and then failed: node 3 has taken its place\n";
        assert!(describe(&replaced).contains(expected), "{}", describe(&replaced));
        let without_source =
            Migration { marks: vec![mark(2, "ROLE_REQUEST(MASTER)", 1)], ..done(&[(2, None)], 2) };
        let expected = "note       node 1 has not reported its steps, so their times are missing\n";
        assert!(describe(&without_source).contains(expected), "{}", describe(&without_source));
    }

    #[test]
    fn a_bar_is_never_empty_and_never_too_long() {
        for (from, length, whole) in [(0, 0, 0), (0, 1, 1_000_000), (9, 9, 9), (0, u64::MAX, 1)] {
            let bar = bar(from, length, whole);
            assert!(bar.len() == BAR && bar.contains('='), "{from} {length} {whole}: {bar:?}");
        }
    }
}
