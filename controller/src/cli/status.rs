//! `baton status`: the health of the cluster.

use super::args::Common;
use super::changes::Changes;
use super::exit::{Exit, Failure};
use super::out::{self, Colour, Format, or_dash};
use super::{guests, migration, node, request};
use baton_node::health::Verdict;
use baton_proto::admin::{StatusReply, StatusRequest};
use baton_proto::client::Client;
use std::time::Duration;

pub(super) async fn status(mut client: Client, common: &Common) -> Result<(), Failure> {
    let reply = poll(&mut client, common).await?;
    out::show(common.output, &reply, |reply| describe(reply, common))?;
    if reply.verdict == Verdict::Unhealthy.name() {
        let why = reply.problems.join("; ");
        return Err(Failure::new(Exit::Unhealthy, "the cluster is unhealthy", why));
    }
    Ok(())
}

/// Shows the status again whenever something has changed, until interrupted.
pub(super) async fn watch(mut client: Client, common: &Common) -> Result<(), Failure> {
    let mut changes = Changes::of(&mut client).await;
    loop {
        let reply = poll(&mut client, common).await?;
        out::clear(common.output)?;
        out::show(common.output, &reply, |reply| describe(reply, common))?;
        tokio::select! {
            () = changes.next(POLL_INTERVAL) => {}
            _ = tokio::signal::ctrl_c() => return Ok(()),
        }
    }
}

async fn poll(client: &mut Client, common: &Common) -> Result<StatusReply, Failure> {
    let digest = common.output != Format::Table;
    ask(client, common, StatusRequest { digest, ask_down: true, brief: false }).await
}

/// Returns a node's view of the cluster.
pub(super) async fn ask(
    client: &mut Client,
    common: &Common,
    asked: StatusRequest,
) -> Result<StatusReply, Failure> {
    let failed = |status| Failure::from_status("the status could not be read", &status);
    Ok(client.status(request(common, asked)).await.map_err(failed)?.into_inner())
}

fn describe(reply: &StatusReply, common: &Common) -> String {
    let colour = match reply.verdict.as_str() {
        "healthy" => Colour::Green,
        "degraded" => Colour::Yellow,
        _ => Colour::Red,
    };
    let mut text = format!(
        "{}\nquorum {}   leader {}   term {}   applied {}   cluster level {}   answered by node {}\n",
        out::paint(&reply.verdict, colour),
        if reply.quorum { "yes" } else { "no" },
        or_dash(reply.leader.map(|leader| format!("node {leader}"))),
        reply.term,
        reply.applied,
        reply.level.max(1),
        reply.answered_by,
    );
    if !reply.digest.is_empty() {
        text += &format!("digest {} as of entry {}\n", reply.digest, reply.applied);
    }
    for problem in &reply.problems {
        text += &format!("! {problem}\n");
    }
    for note in &reply.notes {
        text += &format!("note: {note}\n");
    }
    text += "\n";
    text += &node::table(&reply.nodes, common.output);
    text += &guests::table(&reply.guests);
    text += &format!(
        "\nswitches {}   without an owner {}   unreachable {}   migrations under way {}\n",
        reply.switches,
        reply.orphans.len(),
        reply.unreachable.len(),
        reply.migrations.len(),
    );
    if !reply.migrations.is_empty() {
        text += "\n";
        text += &migration::table(&reply.migrations, common.output);
    }
    text
}

/// Maximum time between refreshes: health also depends on state outside the log.
const POLL_INTERVAL: Duration = Duration::from_secs(2);
