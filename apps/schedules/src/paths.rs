//! Chooses a spine for each hop between leaves.

use crate::Problem;
use baton_app::service::digest;
use std::collections::BTreeSet;

/// Which flows share links.
#[derive(Debug)]
pub(crate) struct Sharing {
    /// For each job, the most of its own flows on one link; at least 1.
    pub(crate) widths: Vec<usize>,
    /// For each job, the others that use one of its links.
    pub(crate) rivals: Vec<BTreeSet<usize>>,
}

/// One flow between leaves.
struct Hop {
    job: usize,
    sender: usize,
    leaves: (usize, usize),
}

/// Passes in which each flow looks for a better spine.
const PASSES: usize = 4;

pub(crate) fn hashed(problem: &Problem) -> Vec<Vec<usize>> {
    let spine =
        |name: &str, sender| (digest(&format!("{sender} {name}")) % problem.spines as u64) as usize;
    problem
        .jobs
        .iter()
        .map(|job| (0..job.leaves.len()).map(|sender| spine(&job.name, sender)).collect())
        .collect()
}

/// Spreads the flows evenly, and then has as few jobs as possible meet each other, so that start times can part the rest.
pub(crate) fn planned(problem: &Problem) -> Vec<Vec<usize>> {
    let hops = hops(problem);
    let mut chosen: Vec<usize> =
        colour(problem, &hops).into_iter().map(|colour| colour % problem.spines).collect();
    let mut users = vec![Vec::new(); problem.links()];
    let mut meetings = vec![vec![0_u32; problem.jobs.len()]; problem.jobs.len()];
    for pass in 0..=PASSES {
        for (hop, spine) in hops.iter().zip(&mut chosen) {
            if pass > 0 {
                for link in problem.links_of(hop.leaves, *spine) {
                    let users: &mut Vec<usize> = &mut users[link];
                    users
                        .iter()
                        .position(|job| *job == hop.job)
                        .map(|place| users.swap_remove(place));
                    users.iter().for_each(|&other| meet(&mut meetings, hop.job, other, -1));
                }
                let cost = |candidate: &usize| {
                    let links = problem.links_of(hop.leaves, *candidate).map(|link| &users[link]);
                    let others = || links.into_iter().flatten();
                    let own = others().filter(|job| **job == hop.job).count();
                    let strangers = others().filter(|job| meetings[hop.job][**job] == 0).count();
                    (
                        own,
                        links[0].len().max(links[1].len()),
                        strangers,
                        others().count(),
                        candidate != spine,
                    )
                };
                *spine = (0..problem.spines).min_by_key(cost).unwrap_or(*spine);
            }
            for link in problem.links_of(hop.leaves, *spine) {
                users[link].iter().for_each(|&other| meet(&mut meetings, hop.job, other, 1));
                users[link].push(hop.job);
            }
        }
    }
    let mut spines: Vec<_> = problem.jobs.iter().map(|job| vec![0; job.leaves.len()]).collect();
    hops.iter().zip(chosen).for_each(|(hop, spine)| spines[hop.job][hop.sender] = spine);
    spines
}

fn meet(meetings: &mut [Vec<u32>], one: usize, other: usize, change: i32) {
    for (job, rival) in [(one, other), (other, one)] {
        meetings[job][rival] = meetings[job][rival].saturating_add_signed(change);
    }
}

fn hops(problem: &Problem) -> Vec<Hop> {
    let jobs = problem.jobs.iter().enumerate();
    jobs.flat_map(|(job, it)| it.hops().map(move |(sender, leaves)| Hop { job, sender, leaves }))
        .collect()
}

/// Colours the flows so that those from one leaf differ, and those to one leaf. It takes as many colours as the busiest leaf has
/// flows (König's theorem).
fn colour(problem: &Problem, hops: &[Hop]) -> Vec<usize> {
    let ends = |hop: usize| [hops[hop].leaves.0, problem.leaves + hops[hop].leaves.1];
    let mut degrees = vec![0; 2 * problem.leaves];
    (0..hops.len()).flat_map(ends).for_each(|end| degrees[end] += 1);
    // For each end of a leaf and each colour, the flow that has it.
    let mut taken = vec![vec![None; degrees.iter().copied().max().unwrap_or(0)]; degrees.len()];
    let mut colours = vec![0; hops.len()];
    for hop in 0..hops.len() {
        let [wanted, other] =
            ends(hop).map(|end| taken[end].iter().position(Option::is_none).unwrap_or(0));
        // Exchanging the two colours along their path frees the wanted one at the receiver.
        let (mut path, mut end) = (Vec::new(), ends(hop)[1]);
        while let Some(next) = taken[end][[wanted, other][path.len() % 2]] {
            end = ends(next).into_iter().sum::<usize>() - end;
            path.push(next);
        }
        for &flow in &path {
            ends(flow).into_iter().for_each(|end| taken[end][colours[flow]] = None);
            colours[flow] = wanted + other - colours[flow];
        }
        colours[hop] = wanted;
        for flow in path.into_iter().chain([hop]) {
            ends(flow).into_iter().for_each(|end| taken[end][colours[flow]] = Some(flow));
        }
    }
    colours
}

impl Sharing {
    pub(crate) fn of(problem: &Problem, spines: &[Vec<usize>]) -> Self {
        let mut users = vec![Vec::new(); problem.links()];
        for hop in hops(problem) {
            problem
                .links_of(hop.leaves, spines[hop.job][hop.sender])
                .into_iter()
                .for_each(|link| users[link].push(hop.job));
        }
        let mut sharing =
            Self { widths: vec![1; spines.len()], rivals: vec![BTreeSet::new(); spines.len()] };
        for (users, &job) in
            users.iter().flat_map(|users| users.iter().map(move |job| (users, job)))
        {
            sharing.widths[job] =
                sharing.widths[job].max(users.iter().filter(|user| **user == job).count());
            sharing.rivals[job].extend(users.iter().filter(|user| **user != job));
        }
        sharing
    }
}
