//! A first member whose disk is empty: it founds the cluster with the others, unless there is one already.
//!
//! The first day of a cluster, the loss of a disk, and a cluster that is to grow look alike to a node. But one that has voted,
//! and has forgotten for whom, could elect a leader that lacks what a majority has acknowledged; and two nodes that found a
//! cluster beside a running one would serve its switches a second time. So a node with an empty disk takes nothing from anybody
//! and asks the other first members:
//!
//! - one of them knows that this node has been up before: it lost its disk, and ends;
//! - one of them belongs to a cluster that this node is no member of: it says how to join that, and ends;
//! - all of them know nothing, or a majority does, itself included, and the others have not answered for some seconds: it founds
//!   the cluster. It is the same one whoever founds it, and a member that is started days later founds what is there.
//!
//! A node with data looks around, too, before it serves, while its configuration names first members that its log does not have
//! ([`look_around`]): those may have founded a cluster of their own while it was away.

use crate::clock::next_round;
use crate::cluster::joining;
use crate::cluster::member::Member;
use crate::log_target;
use baton_proto::peer::{Belonging, StandingReply};
use consensus::Consensus;
use migration::NodeId;
use migration::ownership::Refusal;
use std::collections::BTreeMap;
use std::time::Duration;
use tokio::task::JoinSet;
use tokio::time::Instant;

/// What other first members say, or why they do not, each with its address.
type Answers = BTreeMap<NodeId, (String, Result<StandingReply, String>)>;

/// A first member, as its configuration has it.
#[derive(Clone, Copy, Debug)]
struct Founder<'a> {
    node: NodeId,
    /// Where the others reach it.
    address: &'a str,
    /// Mark of the cluster that it would found.
    founds: u64,
}

/// What a first member with an empty disk does next.
#[derive(Debug, Eq, PartialEq)]
enum Next {
    /// Founds the cluster.
    Found,
    /// Asks again; what for is told to people.
    Wait(String),
    /// Ends, for the node at this address belongs to a cluster that can be joined.
    Join(String),
    /// Ends, since asking again would not help.
    End(String),
}

/// Asks until this node may found its cluster; fails if there is one that it cannot be a first member of.
pub(crate) async fn found(node: &Member) -> Result<(), String> {
    let began = Instant::now();
    let address = &node.address;
    let founder = Founder { node: node.log.id, address, founds: node.log.consensus.founds() };
    loop {
        let answers = ask(node, |_| true).await;
        match founder.next(&answers, began.elapsed()) {
            Next::Found => {
                node.log.consensus.wait_for(None);
                return node.log.consensus.found().await.map_err(|error| error.to_string());
            }
            Next::Wait(what) => node.log.consensus.wait_for(Some(what)),
            Next::Join(member) => return Err(joins_instead(node.log.id, &member)),
            Next::End(why) => return Err(why),
        }
        tokio::time::sleep(ASK_EVERY).await;
    }
}

/// Looks for another cluster that counts this node, which has data, among its first members, and returns once this node may
/// serve; fails if there is one.
pub(crate) async fn look_around(node: &Member) -> Result<(), String> {
    let began = Instant::now();
    loop {
        let members = node.log.consensus.status().members;
        let answers = ask(node, |id| !members.contains_key(&id)).await;
        match other_cluster(node, &answers) {
            Some(Other::Formed(address)) => return Err(two_clusters(node, &address)),
            Some(Other::Forming) if began.elapsed() < PATIENCE => {}
            Some(Other::Forming) | None => {
                tell_strangers(node, &answers);
                return Ok(());
            }
        }
        tokio::time::sleep(ASK_EVERY).await;
    }
}

/// Tells people how first members get in that their configuration names and the log does not.
fn tell_strangers(node: &Member, answers: &Answers) {
    let here = &node.address;
    for (id, (address, _)) in answers {
        if !node.log.consensus.read(|state| state.retired().contains_key(id)) {
            tracing::warn!(
                target: log_target::FOUNDING,
                "cluster.members names node {id} at {address}, which is no member of this cluster; to let it in, start it with: \
                 --join {here}"
            );
        }
    }
}

/// Goes on looking, since the others may have been out of reach; returns only if there is another cluster, and says so.
pub(crate) async fn keep_looking(node: &Member) -> String {
    loop {
        next_round(LOOK_EVERY).await;
        let members = node.log.consensus.status().members;
        let answers = ask(node, |id| !members.contains_key(&id)).await;
        if let Some(Other::Formed(address)) = other_cluster(node, &answers) {
            return two_clusters(node, &address);
        }
    }
}

/// Another cluster that counts this node among its members.
#[derive(Debug, Eq, PartialEq)]
enum Other {
    /// It has had a leader; the node at this address belongs to it.
    Formed(String),
    /// It is about to elect its first one.
    Forming,
}

fn other_cluster(node: &Member, answers: &Answers) -> Option<Other> {
    let (own, here) = (node.log.consensus.cluster(), node.address.as_str());
    other_of(own, here, answers)
}

fn other_of(own: u64, here: &str, answers: &Answers) -> Option<Other> {
    let belongings = answers.values().filter_map(|(address, answer)| {
        let belonging = answer.as_ref().ok()?.belonging.as_ref()?;
        let names_us = belonging.cluster != own && belonging.address.as_deref() == Some(here);
        names_us.then_some((address, belonging.formed))
    });
    let mut belongings: Vec<_> = belongings.collect();
    belongings.sort_by_key(|(_, formed)| !formed);
    belongings.first().map(|(address, formed)| match formed {
        true => Other::Formed((*address).clone()),
        false => Other::Forming,
    })
}

impl Founder<'_> {
    /// Decides what to do next, `waited` after it began to ask.
    fn next(self, answers: &Answers, waited: Duration) -> Next {
        let mut missing = Vec::new();
        for (id, (address, answer)) in answers {
            let standing = match answer {
                Ok(standing) => standing,
                Err(why) => {
                    missing.push(format!("no answer from node {id} at {address}: {why}"));
                    continue;
                }
            };
            if standing.removed {
                return Next::End(Refusal::Retired(self.node).to_string());
            }
            if standing.known {
                return Next::End(lost(self.node, address));
            }
            let Some(belonging) = &standing.belonging else { continue };
            let is_ours = belonging.cluster == self.founds;
            match &belonging.address {
                _ if is_ours => {}
                Some(known) if belonging.formed && belonging.voter => {
                    return Next::End(self.founded_otherwise(address, known));
                }
                _ if belonging.formed => return Next::Join(address.clone()),
                _ => missing.push(format!("{address} was told of other first members")),
            }
        }
        let all = answers.len() + 1;
        let (ready, needed) = (all - missing.len(), all / 2 + 1);
        if missing.is_empty() || (ready >= needed && waited >= PATIENCE) {
            return Next::Found;
        }
        let missing = missing.join("; ");
        // A majority is enough, but who is late may belong to a cluster already.
        let wanted = if ready < needed { needed } else { all };
        Next::Wait(format!("waiting for {wanted} of {all} members: {missing}"))
    }

    fn founded_otherwise(self, address: &str, known: &str) -> String {
        let Self { node, address: here, .. } = self;
        format!(
            "{address} belongs to a cluster in which node {node} votes, at {known}, and which was founded with other first \
             members than cluster.members names here (node {node} at {here}). Correct cluster.members, if this node has never \
             run; otherwise choose a new number, and --join {address} --replace {node}"
        )
    }
}

/// Returns what this node belongs to, as node `asker` is told.
pub(crate) fn belonging(consensus: &Consensus, asker: NodeId) -> Option<Belonging> {
    let cluster = Some(consensus.cluster()).filter(|cluster| *cluster != 0)?;
    let status = consensus.status();
    let member = status.members.get(&asker);
    // The first entry only names the first members, and every one of them writes it.
    let formed = status.last_log.is_some_and(|last| last > 0) || status.snapshot.is_some();
    let (address, voter) = (member.map(|it| it.address.clone()), member.is_some_and(|it| it.voter));
    Some(Belonging { cluster, formed, address, voter })
}

/// Returns what the first members say that are `wanted`, this node apart.
async fn ask(node: &Member, wanted: impl Fn(NodeId) -> bool) -> Answers {
    let mut asked = JoinSet::new();
    let others = node.founders.iter().filter(|(id, _)| **id != node.log.id && wanted(**id));
    for (&other, address) in others {
        let (node, address) = (node.clone(), address.clone());
        asked.spawn(async move {
            let answer = standing(&node, other, &address).await;
            (other, (address, answer.map_err(|status| status.message().to_owned())))
        });
    }
    asked.join_all().await.into_iter().collect()
}

async fn standing(
    node: &Member,
    other: NodeId,
    address: &str,
) -> Result<StandingReply, tonic::Status> {
    let mut standing = joining::standing(&node.security, node.log.id, other, address).await?;
    // An older build does not say whether it belongs to a cluster. But it lets nobody into one that it has not.
    let is_silent = standing.answered_by == 0 && !standing.known && !standing.removed;
    if is_silent && !node.log.consensus.has_data() && joining::could_join(node, address).await {
        standing.belonging = Some(Belonging { formed: true, ..Belonging::default() });
    }
    Ok(standing)
}

fn lost(node: NodeId, address: &str) -> String {
    format!(
        "{address} has known node {node} before, and the data directory is empty: an empty disk cannot stand in for what node \
         {node} voted for. Bring its data back, or choose a new number, and --join {address} --replace {node}"
    )
}

fn joins_instead(node: NodeId, member: &str) -> String {
    let command = joining::command(std::env::args(), member);
    format!(
        "{member} belongs to a running cluster, and node {node} is no member of it: cluster.members founds a cluster once, and \
         adds nobody later. Nothing has changed. To join that cluster: {command}"
    )
}

fn two_clusters(node: &Member, other: &str) -> String {
    let members: Vec<String> =
        node.log.consensus.status().members.keys().map(ToString::to_string).collect();
    let (members, dir) = (members.join(", "), node.data_dir.display());
    let here = &node.address;
    format!(
        "{dir} holds the data of a cluster with the members {members}, and {other} belongs to another cluster, which was founded \
         while this node was away and counts it among its members: two clusters must not serve the same switches. To take part \
         in that one, start with an empty data directory (mv {dir} {dir}.old). To keep this one, stop the others, empty their \
         data directories, and start each with --join {here}"
    )
}

const ASK_EVERY: Duration = Duration::from_millis(50);
/// How long first members that do not answer are waited for, if a majority does.
const PATIENCE: Duration = Duration::from_secs(3);
const LOOK_EVERY: Duration = Duration::from_secs(3);

#[cfg(test)]
mod tests {
    use super::*;

    const US: Founder<'_> = Founder { node: NodeId(2), address: "b:1", founds: 7 };
    const NOW: Duration = Duration::ZERO;

    fn says(belonging: Option<Belonging>) -> Result<StandingReply, String> {
        Ok(StandingReply { removed: false, known: false, answered_by: 1, belonging })
    }

    fn belongs(cluster: u64, formed: bool, address: Option<&str>) -> Result<StandingReply, String> {
        let address = address.map(ToOwned::to_owned);
        says(Some(Belonging { cluster, formed, voter: address.is_some(), address }))
    }

    fn silent() -> Result<StandingReply, String> {
        Err("connection refused".to_owned())
    }

    /// What nodes 1 and 3 say.
    fn answers<const N: usize>(answers: [Result<StandingReply, String>; N]) -> Answers {
        let others = [(NodeId(1), "a:1"), (NodeId(3), "c:1")].into_iter().zip(answers);
        others.map(|((id, address), answer)| (id, (address.to_owned(), answer))).collect()
    }

    #[test]
    fn a_cluster_is_founded_by_all_at_once_or_by_a_majority_after_a_while() {
        assert_eq!(US.next(&answers([says(None), says(None)]), NOW), Next::Found);
        let late = answers([says(None), silent()]);
        let waits = "waiting for 3 of 3 members: no answer from node 3 at c:1: connection refused";
        assert_eq!(US.next(&late, NOW), Next::Wait(waits.to_owned()));
        assert_eq!(US.next(&late, PATIENCE), Next::Found);
        let alone = answers([silent(), silent()]);
        let Next::Wait(waits) = US.next(&alone, PATIENCE) else { panic!("one of three founds") };
        assert!(waits.starts_with("waiting for 2 of 3 members: no answer from node 1 at a:1"));
        assert_eq!(US.next(&answers([]), NOW), Next::Found, "the only member");
    }

    #[test]
    fn a_node_that_finds_a_cluster_without_it_joins_that_whoever_else_is_ready() {
        let without = belongs(9, true, None);
        for found in
            [[without.clone(), says(None)], [silent(), without.clone()], [says(None), without]]
        {
            assert!(matches!(US.next(&answers(found), PATIENCE), Next::Join(_)));
        }
    }

    #[test]
    fn a_member_that_is_started_days_later_founds_what_is_there() {
        let there = belongs(7, true, Some("b:1"));
        assert_eq!(US.next(&answers([there.clone(), there]), NOW), Next::Found);
        let other = belongs(9, true, Some("x:1"));
        assert!(matches!(US.next(&answers([other, says(None)]), NOW), Next::End(_)));
        let forming = belongs(9, false, None);
        assert!(matches!(US.next(&answers([forming, silent()]), PATIENCE), Next::Wait(_)));
    }

    #[test]
    fn a_node_with_data_yields_to_another_cluster_that_counts_it_among_its_members() {
        let look = |found| other_of(7, "b:1", &answers(found));
        let formed = || belongs(9, true, Some("b:1"));
        assert_eq!(look([formed(), silent()]), Some(Other::Formed("a:1".to_owned())));
        assert_eq!(look([belongs(9, false, Some("b:1")), silent()]), Some(Other::Forming));
        assert_eq!(
            look([belongs(9, false, Some("b:1")), formed()]),
            Some(Other::Formed("c:1".to_owned()))
        );
        // One that knows nothing of this node, or that is this node's own, is no rival.
        assert_eq!(look([belongs(9, true, None), belongs(7, true, Some("b:1"))]), None);
        assert_eq!(look([belongs(9, true, Some("other:1")), says(None)]), None);
    }
}
