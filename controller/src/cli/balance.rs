//! `baton balance`: which switches to move so that all nodes have the same load, and the moves themselves.
//!
//! The load of a switch is the packet-ins that it sends, counted over `--over`. The crate [`balance`] makes the plan.

use super::args::{BalanceOptions, BalanceVerb, Common};
use super::exit::{Exit, Failure};
use super::{Api, actor, group, out, placement, status, top};
use balance::{Idle, Input, LOAD_OF_ONE, Meter, Move, NodeId, Oversized, Plan};
use baton_config::text;
use baton_node::balancing;
use baton_pki::utc::millis;
use baton_proto::admin::{BalanceRequest, Balancer, GroupMove, MigrateGroupRequest, StatusRequest};
use state::Motive;
use std::path::Path;
use tokio::time::{Instant, sleep};

pub(super) async fn execute(api: &mut Api, verb: BalanceVerb) -> Result<(), Failure> {
    match verb {
        BalanceVerb::Plan(options) => {
            let plan = plan(api, &options).await?;
            show(&api.common, &plan, options.by_count)
        }
        BalanceVerb::Run(options) => run(api, &options).await,
        BalanceVerb::Replay { file } => replay(&api.common, &file),
        BalanceVerb::On { moves, threshold, cooldown, candidates, parallel, quiet, reason } => {
            let (threshold_percent, cooldown_ms) = (threshold, cooldown.map(millis));
            let asked = BalanceRequest {
                moves,
                threshold_percent,
                cooldown_ms,
                candidates,
                parallel,
                quiet,
                reason,
                ..Default::default()
            };
            configure(api, asked).await
        }
        BalanceVerb::Off { reason } => {
            configure(api, BalanceRequest { reason, ..Default::default() }).await
        }
        BalanceVerb::Status => {
            let status = status::ask(api, StatusRequest::default()).await?;
            out::show(api.output(), &status.balancer, describe_balancer)
        }
    }
}

/// Shows the plan for a recorded moment.
pub(super) fn replay(common: &Common, file: &Path) -> Result<(), Failure> {
    let read = || {
        let text = text::decode(&std::fs::read(file).map_err(|error| error.to_string())?)?;
        serde_json::from_str::<Input>(&text::tidy(&text)).map_err(|error| error.to_string())
    };
    let input = read().map_err(|why| {
        Failure::new(Exit::Usage, file.display(), why)
            .hint("record a moment: baton balance plan --record FILE")
    })?;
    show(common, &Plan::balance(&input), false)
}

async fn run(api: &mut Api, options: &BalanceOptions) -> Result<(), Failure> {
    let plan = plan(api, options).await?;
    if plan.moves.is_empty() {
        return show(&api.common, &plan, options.by_count);
    }
    out::notice(describe(&plan, options.by_count).trim_end());
    let step = |Move { dpid, to, reason, .. }| {
        let reason = format!("{} {reason}", Motive::Balance);
        GroupMove { dpid: dpid.to_string(), to: to.0, reason, ..GroupMove::default() }
    };
    let moves = plan.moves.into_iter().map(step).collect();
    let asked = MigrateGroupRequest {
        moves,
        parallel: 1,
        keep_moved: true,
        actor: actor(),
        ..Default::default()
    };
    group::migrate(api, asked, true).await
}

async fn configure(api: &mut Api, asked: BalanceRequest) -> Result<(), Failure> {
    let failed = |status| {
        Failure::from_status("the balancer was not changed", &status)
            .hint("see it: baton balance status")
    };
    let asked = api.request(BalanceRequest { actor: actor(), ..asked });
    let answer = api.client.balance(asked).await.inspect(super::guests::note_decider);
    out::show(api.output(), &answer.map_err(failed)?.into_inner().balancer, describe_balancer)
}

fn describe_balancer(balancer: &Option<Balancer>) -> String {
    let Some(Balancer {
        moves,
        actor,
        reason,
        at_ms,
        threshold_percent,
        cooldown_ms,
        quiet,
        candidates,
        parallel,
    }) = balancer
    else {
        return "the balancer is off\n".to_owned();
    };
    let (since, cooldown_s) = (out::moment(*at_ms), cooldown_ms / 1_000);
    let reason = out::because(reason);
    let time = |minute: u32| format!("{:02}:{:02}", minute / 60, minute % 60);
    let quiet = quiet
        .iter()
        .map(|it| format!(", quiet {}-{} UTC", time(it.from_minute), time(it.to_minute)));
    let more = quiet
        .chain(candidates.map(|it| format!(", races of up to {it} nodes")))
        .chain(parallel.map(|it| format!(", {it} in parallel")));
    format!(
        "the balancer is on, since {since} by {actor}{reason}\n\
         {moves} moves at a time, threshold {threshold_percent} %, cooldown {cooldown_s} s{}\n",
        more.collect::<String>()
    )
}

/// Measures the load, and returns a plan.
async fn plan(api: &mut Api, options: &BalanceOptions) -> Result<Plan, Failure> {
    let mut meter = Meter::new(millis(options.over));
    let mut loads = top::loads(api).await?;
    let began = Instant::now();
    balancing::count(&mut meter, &loads, 0);
    if !options.by_count {
        sleep(options.over).await;
        loads = top::loads(api).await?;
        balancing::count(&mut meter, &loads, millis(began.elapsed()));
    }
    let outlook = serde_json::from_str(&placement::ask(api, true).await?.outlook);
    let outlook = outlook.map_err(|error| {
        Failure::new(Exit::Failed, "no plan was made", error)
            .hint("use the release that the nodes run")
    })?;
    let mut input = balancing::with_loads(balancing::with_round_trips(outlook, &loads), &meter);
    if options.by_count {
        input = input.by_count();
    }
    input.settings.budget = options.moves.unwrap_or(input.settings.budget);
    if let Some(file) = &options.record {
        let write = || std::fs::write(file, serde_json::to_string_pretty(&input)? + "\n");
        write().map_err(|error| {
            Failure::new(Exit::Failed, file.display(), error).hint("nothing has changed")
        })?;
    }
    Ok(Plan::balance(&input))
}

fn show(common: &Common, plan: &Plan, is_by_count: bool) -> Result<(), Failure> {
    match common.output {
        out::Format::Csv => out::csv(baton_lab::spreadsheet::Table::of(None, &plan.moves)),
        format => out::show(format, plan, |plan| describe(plan, is_by_count)),
    }
}

fn describe(plan: &Plan, is_by_count: bool) -> String {
    let mut text = String::new();
    for Oversized { switches, node, load, share } in plan.oversized.iter().filter(|_| !is_by_count)
    {
        let names: Vec<_> = switches.iter().map(|dpid| out::named(&dpid.to_string())).collect();
        text += &format!(
            "! {} at node {node} has {} packet-ins a second, and a node's share is {}: no node has room for that\n",
            names.join(", "),
            per_second(*load),
            per_second(*share),
        );
    }
    text += match plan.idle {
        Some(Idle::QuietHours) => "nothing moves at this time of the day\n",
        Some(Idle::LittleLoad) => "there is too little load to move anything\n",
        Some(Idle::Balanced) if is_by_count => "the numbers are as even as the rules allow\n",
        Some(Idle::Balanced) => {
            "no permitted move gains enough; the balancer skips switches that are pinned, in their cooldown, or were moved by a user within a day\n"
        }
        None => "",
    };
    let step = |step: &Move| {
        let from = step.from.map(|node| node.to_string()).unwrap_or_default();
        [out::named(&step.dpid.to_string()), from, step.to.to_string(), step.reason.clone()]
    };
    if !plan.moves.is_empty() {
        text += &out::table(["SWITCH", "FROM", "TO", "BECAUSE"], plan.moves.iter().map(step));
        text += "\n";
    }
    let node = |(node, load): (&NodeId, &u64)| {
        let after = plan.after.nodes.get(node).copied().unwrap_or_default();
        [node.to_string(), per_second(*load), per_second(after)]
    };
    let unit = if is_by_count { "SWITCHES" } else { "PACKET-INS/S" };
    text + &out::table(["NODE", unit, "AFTERWARDS"], plan.before.nodes.iter().map(node))
}

/// Formats a load as packet-ins per second.
fn per_second(load: u64) -> String {
    (load / LOAD_OF_ONE).to_string()
}

#[cfg(test)]
mod tests {
    use super::*;
    use balance::{Node, Switch};
    use openflow::Dpid;

    #[test]
    fn a_plan_shows_moves_reasons_and_resulting_load() {
        let mut input = Input::default();
        let nodes = [1, 2].map(NodeId);
        input.nodes.extend(nodes.map(|node| (node, Node::default())));
        for (dpid, load) in [(1, 500_000), (2, 300_000), (3, 200_000)] {
            let (owner, connected) = (Some(NodeId(1)), nodes.into());
            let switch = Switch { owner, load, connected, ..Switch::default() };
            input.switches.insert(Dpid(dpid), switch);
        }
        let expected = "\
SWITCH                 FROM  TO  BECAUSE
0000000000000001 (s1)  1     2   node 1 has 100 % more than the mean, node 2 has 100 % less than the mean

NODE  PACKET-INS/S  AFTERWARDS
1     1000          500
2     0             500
";
        assert_eq!(describe(&Plan::balance(&input), false), expected);
        input.switches.retain(|dpid, _| dpid.0 == 1);
        let text = describe(&Plan::balance(&input), false);
        assert!(text.starts_with("! 0000000000000001 (s1) at node 1 has 500 packet-ins a second, and a node's share is 250"), "{text}");
    }
}
