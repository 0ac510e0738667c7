//! The paths between switches that a policy can tell apart, for known receivers and for floods.
//!
//! Each hop has a *kind*, which says what judges a frame that arrives by it. Of the paths with the same sequence of kinds, one stands for
//! all. They are searched once for each destination, from the nearest switch outwards, so none has to be left out.

use super::Site;
use crate::discovery::topology::Fabric;
use crate::policy::rules::search::{Search, Stop};
use crate::policy::rules::{ParsedList, digest};
use openflow::{Dpid, PortNo};
use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::{ControlFlow, Range};
use std::rc::Rc;
use std::sync::Arc;

/// The switches of a site, and the paths that have been searched.
pub(super) struct Paths {
    judges: BTreeMap<Dpid, Judge>,
    /// The links for known receivers, and those for floods.
    graphs: [Graph; 2],
    /// Each sequence of kinds, as its first kind and the rest. Number 0 is the empty one.
    sequences: RefCell<Numbers<(u32, u32)>>,
}

/// A frame's entry into a switch.
#[derive(Clone, Copy)]
pub(super) struct Arrival {
    pub(super) dpid: Dpid,
    pub(super) in_port: PortNo,
    /// Whether the switch trusts the one before it.
    pub(super) trusts: bool,
}

/// Numbers values from 1, in the order of their first appearance.
pub(super) struct Numbers<T>(BTreeMap<T, u32>);

/// What judges frames at one switch.
struct Judge {
    rules: Option<Arc<ParsedList>>,
    /// Differs when the rules or the flows do; 0 without any.
    digest: u64,
    /// The ports that rules name, each with the indices of those rules.
    ports: BTreeMap<PortNo, Vec<usize>>,
}

struct Graph {
    fabric: Fabric,
    /// Indexed like the fabric's hops: where each leads, and its kind.
    hops: Vec<Vec<(Arrival, u32)>>,
    searched: RefCell<BTreeMap<usize, Rc<Toward>>>,
}

/// The paths from all switches to one.
struct Toward {
    /// By the index of a switch: its paths.
    from: Vec<Range<u32>>,
    /// The first one is the empty path.
    paths: Vec<Path>,
}

#[derive(Clone, Copy, Default)]
struct Path {
    sequence: u32,
    /// The first kind of the sequence.
    kind: u32,
    /// Its first hop among those of its switch, and the path after that.
    hop: u32,
    rest: u32,
}

/// What finding and keeping a path costs, in comparisons.
const PATH_COST: u64 = 40;

impl Paths {
    pub(super) fn new(site: &Site<'_>) -> Self {
        let fabrics = site.topology.fabrics();
        let mut all =
            BTreeSet::from_iter(site.switches.keys().chain(fabrics[0].switches()).copied());
        all.extend(site.hosts.iter().map(|host| host.place.0).chain(site.middleboxes()));
        let judges = BTreeMap::from_iter(all.into_iter().map(|it| (it, Judge::new(site, it))));
        let mut kinds = Numbers::default();
        let mut hop = |from: Dpid, (dpid, in_port): (Dpid, PortNo)| {
            let (judge, trusts) = (&judges[&dpid], site.policy.trusts(dpid, from));
            let rules = judge.ports.get(&in_port);
            let is_matched = site.flows(dpid).is_some_and(|flows| flows.ports.contains(&in_port));
            // A reply passes the rules for its port only at the very switch that has seen the request.
            let tracks = rules.and(judge.rules.as_ref()).is_some_and(|list| list.is_stateful());
            let kind = (
                judge.digest,
                trusts,
                rules,
                is_matched.then_some(in_port),
                tracks.then_some(dpid),
            );
            (Arrival { dpid, in_port, trusts }, if judge.digest == 0 { 0 } else { kinds.of(kind) })
        };
        let graphs = fabrics.map(|fabric| {
            let hops = fabric.switches().iter().enumerate().map(|(index, dpid)| {
                fabric.hops(index).iter().map(|next| hop(*dpid, next.to)).collect()
            });
            Graph { hops: hops.collect(), fabric, searched: RefCell::default() }
        });
        Self { judges, graphs, sequences: RefCell::default() }
    }

    pub(super) fn rules_of(&self, dpid: Dpid) -> Option<&ParsedList> {
        self.judges.get(&dpid)?.rules.as_deref()
    }

    /// Returns a number that differs when the rules or the flows of a switch do.
    pub(super) fn digest_of(&self, dpid: Dpid) -> u64 {
        self.judges.get(&dpid).map_or(0, |judge| judge.digest)
    }

    /// Returns the indices of the rules that name a port.
    pub(super) fn rules_for(&self, (dpid, port): (Dpid, PortNo)) -> &[usize] {
        self.judges.get(&dpid).and_then(|judge| judge.ports.get(&port)).map_or(&[], Vec::as_slice)
    }

    /// Returns the different paths for known receivers, and those of floods that differ from them. They leave out their first switch.
    pub(super) fn between(
        &self,
        search: &Search,
        from: Dpid,
        to: Dpid,
    ) -> ControlFlow<Stop, [Vec<Vec<Arrival>>; 2]> {
        let (mut all, mut sequences) = ([Vec::new(), Vec::new()], BTreeSet::new());
        if from == to {
            return ControlFlow::Continue([vec![Vec::new()], Vec::new()]);
        }
        for (graph, found) in self.graphs.iter().zip(&mut all) {
            let Some((start, end)) = graph.index(from).zip(graph.index(to)) else { continue };
            let toward = self.toward(search, graph, end)?;
            for mut path in toward.of(start).iter().filter(|path| sequences.insert(path.sequence)) {
                let (mut at, mut arrivals) = (start, Vec::new());
                while at != end {
                    arrivals.push(graph.hops[at][path.hop as usize].0);
                    at = graph.fabric.hops(at)[path.hop as usize].index;
                    path = &toward.paths[path.rest as usize];
                }
                search.spend(arrivals.len() as u64)?;
                found.push(arrivals);
            }
        }
        ControlFlow::Continue(all)
    }

    /// Numbers some switches. Two get the same number if exchanging them changes no check on a path between any of these switches.
    /// Those that are `unique` get numbers of their own.
    pub(super) fn twins(
        &self,
        search: &Search,
        switches: &BTreeSet<Dpid>,
        unique: &BTreeSet<Dpid>,
    ) -> ControlFlow<Stop, BTreeMap<Dpid, u32>> {
        let own = |dpid: Dpid| (self.digest_of(dpid), unique.get(&dpid));
        // Switches with the same neighbours are twins without a search, and two of them stand for all.
        let mut siblings = BTreeMap::<_, Vec<Dpid>>::new();
        for &dpid in switches {
            let neighbours = self.graphs.each_ref().map(|graph| graph.neighbours(dpid));
            let weighed = self.graphs[0].fabric.weighs_paths().then_some(dpid);
            siblings.entry((own(dpid), neighbours, weighed)).or_default().push(dpid);
        }
        let chosen = Vec::from_iter(siblings.values().flat_map(|all| all.iter().take(2)).copied());
        let table = self.table(search, &chosen)?;
        let are_twins = |a: usize, b: usize| {
            let is_alike = |other: usize| {
                (table[a][other], table[other][a]) == (table[b][other], table[other][b])
            };
            own(chosen[a]) == own(chosen[b])
                && table[a][b] == table[b][a]
                && (0..chosen.len()).all(|other| other == a || other == b || is_alike(other))
        };
        let (mut firsts, mut twins, mut place) = (Vec::new(), BTreeMap::new(), 0);
        for all in siblings.values() {
            let first = firsts.iter().copied().find(|first| are_twins(*first, place));
            firsts.extend(first.is_none().then_some(place));
            twins.extend(all.iter().map(|dpid| (*dpid, first.unwrap_or(place) as u32)));
            place += all.len().min(2);
        }
        ControlFlow::Continue(twins)
    }

    /// Returns a number for each destination and source among `switches`, which differs when the kinds on their paths do.
    fn table(&self, search: &Search, switches: &[Dpid]) -> ControlFlow<Stop, Vec<Vec<u32>>> {
        let indices = self
            .graphs
            .each_ref()
            .map(|graph| Vec::from_iter(switches.iter().map(|dpid| graph.index(*dpid))));
        let (mut table, mut numbers, mut key) =
            (Vec::new(), Numbers::<Vec<u32>>::default(), vec![]);
        for to in 0..switches.len() {
            let mut searched = Vec::new();
            for (graph, indices) in self.graphs.iter().zip(&indices) {
                if let Some(end) = indices[to] {
                    searched.push((self.toward(search, graph, end)?, indices));
                }
            }
            search.spend(PATH_COST * switches.len() as u64)?;
            let number = |from: usize| {
                key.clear();
                for (toward, indices) in &searched {
                    let paths = indices[from].map_or(&[][..], |start| toward.of(start));
                    key.extend(paths.iter().map(|path| path.sequence).chain([u32::MAX]));
                }
                numbers.0.get(&key).copied().unwrap_or_else(|| numbers.of(key.clone()))
            };
            table.push((0..switches.len()).map(number).collect());
        }
        ControlFlow::Continue(table)
    }

    fn toward(&self, search: &Search, graph: &Graph, end: usize) -> ControlFlow<Stop, Rc<Toward>> {
        if let Some(known) = graph.searched.borrow().get(&end) {
            return ControlFlow::Continue(Rc::clone(known));
        }
        let mut sequences = self.sequences.borrow_mut();
        let mut all = Toward { from: vec![0..0; graph.hops.len()], paths: vec![Path::default()] };
        all.from[end] = 0..1;
        for hops in graph.fabric.toward(end).chunk_by(|one, next| one.0 == next.0) {
            let (at, mut own) = (hops[0].0, Vec::<Path>::new());
            for &(_, hop) in hops {
                let kind = graph.hops[at][hop].1;
                for rest in all.from[graph.fabric.hops(at)[hop].index].clone() {
                    let mut path = Path { hop: hop as u32, rest, ..all.paths[rest as usize] };
                    // A check that repeats the next one decides nothing.
                    if kind != 0 && kind != path.kind {
                        (path.kind, path.sequence) = (kind, sequences.of((kind, path.sequence)));
                    }
                    own.push(path);
                }
            }
            search.spend(PATH_COST * own.len() as u64)?;
            own.sort_by_key(|path| path.sequence);
            own.dedup_by_key(|path| path.sequence);
            all.from[at] = all.paths.len() as u32..(all.paths.len() + own.len()) as u32;
            all.paths.extend(own);
        }
        ControlFlow::Continue(Rc::clone(
            graph.searched.borrow_mut().entry(end).or_insert(all.into()),
        ))
    }
}

impl<T: Ord> Numbers<T> {
    pub(super) fn of(&mut self, value: T) -> u32 {
        let next = self.0.len() as u32 + 1;
        *self.0.entry(value).or_insert(next)
    }
}

impl<T> Default for Numbers<T> {
    fn default() -> Self {
        Self(BTreeMap::new())
    }
}

impl Judge {
    fn new(site: &Site<'_>, dpid: Dpid) -> Self {
        let (rules, names) = (site.policy.rules_of(dpid).cloned(), site.names(dpid));
        let mut ports = BTreeMap::<_, Vec<usize>>::new();
        for (index, rule) in rules.iter().flat_map(|list| &list.rules).enumerate() {
            let Some(named) = rule.selector.ports_at(names) else { continue };
            for port in BTreeSet::from_iter(site.policy.interfaces.with_members(named, dpid, names))
            {
                ports.entry(port).or_default().push(index);
            }
        }
        let flows = site.flows(dpid);
        let early = flows.map(|flows| &flows.early).filter(|early| !early.is_empty());
        let parts = (
            rules.as_ref().map(|list| (list.digest, early)),
            flows.map_or(0, |flows| flows.digest),
        );
        Self { digest: if parts == (None, 0) { 0 } else { digest(&parts) | 1 }, rules, ports }
    }
}

impl Graph {
    fn index(&self, dpid: Dpid) -> Option<usize> {
        self.fabric.switches().binary_search(&dpid).ok()
    }

    /// Returns the neighbours of a switch, each with the kind of a hop to it, and with that of a hop back.
    fn neighbours(&self, dpid: Dpid) -> BTreeSet<(Dpid, bool, u32)> {
        let mut all = BTreeSet::new();
        let Some(at) = self.index(dpid) else { return all };
        for (hop, (next, kind)) in self.fabric.hops(at).iter().zip(&self.hops[at]) {
            let back = self.hops[hop.index].iter().filter(|(back, _)| back.dpid == dpid);
            all.insert((next.dpid, false, *kind));
            all.extend(back.map(|(_, kind)| (next.dpid, true, *kind)));
        }
        all
    }
}

impl Toward {
    fn of(&self, start: usize) -> &[Path] {
        let Range { start, end } = self.from[start];
        &self.paths[start as usize..end as usize]
    }
}
