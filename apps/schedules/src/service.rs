//! The section `schedules` of an `apply` file, and what the cluster makes of it.

use crate::{Job, Mode, Problem, Schedule, Timetable};
use baton_app::openflow::{Dpid, PortNo};
use baton_app::service::entries::{Entry, Uplink};
use baton_app::service::{Network, Plan, Service, digest};
use baton_app::{Host, Outcome};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

/// The service `schedules`.
#[derive(Clone, Copy, Debug)]
pub struct Schedules;

#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
struct Section {
    link_mbit: f64,
    #[serde(default)]
    mode: Mode,
    jobs: BTreeMap<String, Written>,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Written {
    ring: Vec<IpAddr>,
    compute_ms: f64,
    megabytes: f64,
}

/// The value of `job/NAME`, which the hosts' agents read.
#[derive(Debug, Deserialize, Serialize)]
struct Planned {
    timetable: Option<Timetable>,
    spines: Vec<usize>,
    job: Job,
}

/// The share of a link's bits that are TCP's payload, with frames of 1,514 bytes.
const PAYLOAD: f64 = 1_448.0 / 1_514.0;
const MAX_RING: usize = 1_024;
const MAX_JOBS: usize = 1_000;
/// The longest computing and the longest burst: an hour.
const MAX_MS: f64 = 3.6e6;
/// The keys of the state that have the fabric, and a digest of all that the jobs' keys were planned from.
const FABRIC: &str = "fabric";
const INPUT: &str = "planned";

impl Service for Schedules {
    fn plan(&self, network: &Network, plan: &mut Plan) -> Outcome {
        let section: Section = plan.section()?;
        let mut rings = section.rings(network, plan)?;
        let uplinks: BTreeMap<(Dpid, Dpid), PortNo> =
            network.links.iter().map(|it| ((it.from.0, it.to.0), it.from.1)).collect();
        let (mut leaves, mut spines) =
            (BTreeSet::new(), Vec::from_iter(network.switches.keys().copied()));
        rings.retain(|name, ring| {
            let own = BTreeSet::from_iter(ring.iter().map(|(_, host)| host.at.0));
            let serves = |spine: &Dpid| own.len() == 1 || own.iter().all(|leaf| uplinks.contains_key(&(*leaf, *spine)));
            let has_spine = spines.iter().any(serves);
            if has_spine {
                spines.retain(serves);
                leaves.extend(own);
            } else {
                plan.fails(format!("{name} takes ordinary paths: no spine has a cable to each of its switches; schedules need leaves and spines"));
            }
            has_spine
        });
        let leaves = Vec::from_iter(leaves);
        if leaves.is_empty() {
            plan.state.clear();
            return Ok(());
        }
        let job = |(name, ring): (&&String, &Vec<(IpAddr, &Host)>)| Job {
            name: (*name).clone(),
            leaves: ring
                .iter()
                .map(|(_, host)| leaves.partition_point(|leaf| *leaf < host.at.0))
                .collect(),
            compute_ms: section.jobs[*name].compute_ms,
            bytes: section.jobs[*name].megabytes * 1e6,
        };
        let problem = Problem {
            leaves: leaves.len(),
            spines: spines.len().max(1),
            bytes_per_ms: section.bytes_per_ms(),
            jobs: rings.iter().map(job).collect(),
        };
        record(&problem, section.mode, plan)?;
        for (job, ring) in problem.jobs.iter().zip(rings.values()) {
            let planned: Planned =
                plan.get(&format!("job/{}", job.name))?.ok_or("a job has no plan")?;
            for (sender, (leaf, _)) in job.hops() {
                let port = uplinks[&(leaves[leaf], spines[planned.spines[sender]])];
                let [(from, sender), (_, receiver)] =
                    [ring[sender], ring[(sender + 1) % ring.len()]];
                let uplink = Uplink {
                    hosts: [sender.mac, receiver.mac],
                    by: (leaves[leaf], port),
                    to: receiver.at.0,
                };
                plan.entry(format!("{}/{from}", job.name), Entry::Uplink(uplink));
            }
        }
        Ok(())
    }
}

impl Section {
    fn bytes_per_ms(&self) -> f64 {
        self.link_mbit * 125.0 * PAYLOAD
    }

    /// Checks the jobs; returns the hosts of those whose hosts are all known.
    fn rings<'a>(
        &'a self,
        network: &'a Network,
        plan: &mut Plan,
    ) -> Outcome<BTreeMap<&'a String, Vec<(IpAddr, &'a Host)>>> {
        if self.jobs.len() > MAX_JOBS || (self.link_mbit <= 0.0 && !self.jobs.is_empty()) {
            return Err(
                format!("link_mbit must be above 0, and there may be {MAX_JOBS} jobs").into()
            );
        }
        let (hosts, mut taken, mut rings) =
            (network.hosts_by_address(), BTreeSet::new(), BTreeMap::new());
        for (name, job) in &self.jobs {
            let burst_ms = job.megabytes * 1e6 / self.bytes_per_ms();
            if !(2..=MAX_RING).contains(&job.ring.len())
                || !(1.0..=MAX_MS).contains(&job.compute_ms)
                || !(1e-3..=MAX_MS).contains(&burst_ms)
            {
                return Err(format!("jobs.{name}: a ring has 2 to {MAX_RING} hosts, compute_ms is 1 to {MAX_MS}, and megabytes take a link for at most as long").into());
            }
            if let Some(address) = job.ring.iter().find(|address| !taken.insert(**address)) {
                return Err(format!("jobs.{name}: {address} is in a ring already").into());
            }
            let ring: Result<Vec<_>, _> = job
                .ring
                .iter()
                .map(|address| Ok((*address, *hosts.get(address).ok_or(address)?)))
                .collect();
            match ring {
                Err::<_, &IpAddr>(address) => {
                    job.ring
                        .iter()
                        .filter(|it| !hosts.contains_key(it))
                        .for_each(|it| plan.seek(*it, None));
                    plan.lacks(format!("{name} has no plan, because {address} has not been seen"))
                }
                Ok(ring) if ring.iter().any(|(_, host)| host.vlan != ring[0].1.vlan) => plan
                    .lacks(format!("{name} has no plan, because its hosts are in several VLANs")),
                Ok(ring) => drop(rings.insert(name, ring)),
            }
        }
        Ok(rings)
    }
}

/// Plans the jobs, unless the state has their plan.
fn record(problem: &Problem, mode: Mode, plan: &mut Plan) -> Outcome {
    let input = format!("{:x}", digest(&format!("{problem:?} {mode:?}")));
    // Keys are written in order, so the digest follows all jobs.
    if plan.get(INPUT)?.as_ref() == Some(&input) {
        let is_gone = |key: &str| {
            key.strip_prefix("job/")
                .is_some_and(|name| problem.jobs.iter().all(|job| job.name != name))
        };
        plan.state.retain(|key, _| !is_gone(key));
        return Ok(());
    }
    plan.state.clear();
    let Schedule { spines, timetables, .. } = Schedule::plan(problem, mode);
    let mut timetables = timetables.into_iter().flatten();
    for (job, spines) in problem.jobs.iter().zip(spines) {
        plan.set(
            &format!("job/{}", job.name),
            &Planned { timetable: timetables.next(), spines, job: job.clone() },
        )?;
    }
    plan.set(FABRIC, problem)?;
    plan.set(INPUT, &input)
}

impl Problem {
    /// Returns what the service has planned, from the keys and values of its state.
    pub fn of_state<'a>(items: impl Iterator<Item = (&'a str, &'a str)>) -> Option<Self> {
        let items = BTreeMap::from_iter(items);
        let fabric: Self = serde_json::from_str(items.get(FABRIC)?).ok()?;
        let planned = items
            .iter()
            .filter(|(key, _)| key.starts_with("job/"))
            .map(|(_, value)| serde_json::from_str::<Planned>(value).ok());
        let jobs: Vec<Job> = planned.map(|it| Some(it?.job)).collect::<Option<_>>()?;
        let fits = !jobs.is_empty()
            && jobs.iter().flat_map(|job| &job.leaves).all(|leaf| *leaf < fabric.leaves);
        fits.then_some(Self { jobs, ..fabric })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const JOBS: &str = r#"{"link_mbit": 10, "jobs": {
        "a": {"ring": ["10.0.1.1", "10.0.2.1"], "compute_ms": 200, "megabytes": 0.2},
        "b": {"ring": ["10.0.1.2", "10.0.2.2"], "compute_ms": 200, "megabytes": 0.2}}}"#;

    fn plan(spines: u8, section: &str) -> Outcome<Plan> {
        Plan::of(
            &Schedules,
            &Network::leaves_and_spines(2, spines, 2),
            BTreeMap::new(),
            Some(section),
        )
    }

    #[test]
    fn two_jobs_take_two_spines_or_take_turns_at_one() {
        let planned = |spines| {
            ["job/a", "job/b"]
                .map(|key| plan(spines, JOBS).unwrap().get::<Planned>(key).unwrap().unwrap())
        };
        let [a, b] = planned(2);
        assert!(a.spines[0] != b.spines[0] && a.spines[1] != b.spines[1] && a.timetable.is_none());
        let [a, b] = planned(1).map(|it| it.timetable.unwrap().starts_ms[0]);
        assert!(a.abs_diff(b) >= 167, "{a} {b}");
        assert_eq!(plan(2, JOBS).unwrap().entries.len(), 4);
    }

    #[test]
    fn a_wrong_section_is_refused() {
        for (spines, from, to, why) in [
            (0, "", "", "leaves and spines"),
            (1, "10.0.2.2", "10.0.2.1", "in a ring already"),
            (1, ": 200", ": 0", "compute_ms"),
            (1, ": 10", ": -1", "link_mbit"),
        ] {
            let error = plan(spines, &JOBS.replace(from, to)).unwrap_err().to_string();
            assert!(error.contains(why), "{error}");
        }
    }
}
