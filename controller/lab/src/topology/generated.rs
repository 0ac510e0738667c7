//! Topologies that need no file, named as in Mininet's `--topo`.

use super::{MAX_SWITCHES, Position, Switch, Topology, check_size};

/// The generated topologies, for help and errors.
pub const GENERATED: &str =
    "tree,DEPTH,FANOUT; fat-tree,K; torus,ROWS,COLUMNS; ring,N; linear,N; abilene";

/// The Abilene backbone of Internet2 in 2005, as the Internet Topology Zoo (Knight et al., 2011) describes it.
#[rustfmt::skip]
const ABILENE: [(&str, f64, f64, &[usize]); 11] = [
    ("New York", 40.7, -74.0, &[1, 2]), ("Chicago", 41.9, -87.7, &[10]), ("Washington", 38.9, -77.0, &[9]),
    ("Seattle", 47.6, -122.3, &[4, 6]), ("Sunnyvale", 37.4, -122.0, &[5, 6]), ("Los Angeles", 34.1, -118.2, &[8]),
    ("Denver", 39.7, -105.0, &[7]), ("Kansas City", 39.1, -94.6, &[8, 10]), ("Houston", 29.8, -95.4, &[9]),
    ("Atlanta", 33.7, -84.4, &[10]), ("Indianapolis", 39.8, -86.2, &[]),
];

impl Topology {
    /// Generates a topology like `tree,2,3`; `None` if the text names no generator.
    pub fn generate(text: &str) -> Option<Result<Self, String>> {
        let text = text.to_ascii_lowercase().replace(['-', '_', ' '], "");
        let mut words = text.split(',');
        let kind = words
            .next()
            .filter(|it| ["tree", "fattree", "torus", "ring", "linear", "abilene"].contains(it))?;
        let number = |word: &str| word.parse().ok().filter(|it| (1..=MAX_SWITCHES).contains(it));
        let numbers: Option<Vec<usize>> = words.map(number).collect();
        Some(match (kind, numbers.as_deref()) {
            ("tree", Some(&[depth])) => tree(depth, 2),
            ("tree", Some(&[depth, fanout])) => tree(depth, fanout),
            ("fattree", Some(&[k])) if k % 2 == 0 => fat_tree(k),
            ("torus", Some(&[rows, columns])) => torus(rows, columns),
            ("ring", Some(&[size])) => torus(1, size),
            ("linear", Some(&[size])) => tree(size, 1),
            ("abilene", Some([])) => Ok(abilene()),
            _ => Err(format!(
                "expected one of {GENERATED}, with numbers from 1 to {MAX_SWITCHES} and an even K"
            )),
        })
    }

    fn unlabelled(size: usize, links: impl Iterator<Item = [usize; 2]>) -> Result<Self, String> {
        check_size(size, 0)?;
        Ok(Self {
            switches: vec![Switch::default(); size],
            links: links.collect(),
            ..Self::default()
        })
    }
}

/// Numbers the switches level by level.
fn tree(depth: usize, fanout: usize) -> Result<Topology, String> {
    let size = (0..depth).fold(0_usize, |size, _| size.saturating_mul(fanout).saturating_add(1));
    Topology::unlabelled(size, (1..size).map(|child| [(child - 1) / fanout, child]))
}

/// Numbers the cores first, and then the aggregation and edge switches of each pod.
fn fat_tree(k: usize) -> Result<Topology, String> {
    let (half, cores) = (k / 2, k * k / 4);
    let of_pod = move |pod: usize| {
        let first = cores + pod * k;
        (0..cores).flat_map(move |core| {
            let aggregation = first + core / half;
            [[core, aggregation], [aggregation, first + half + core % half]]
        })
    };
    Topology::unlabelled(cores + k * k, (0..k).flat_map(of_pod))
}

fn torus(rows: usize, columns: usize) -> Result<Topology, String> {
    let size = rows * columns;
    let next =
        |at: usize| [[at, at - at % columns + (at + 1) % columns], [at, (at + columns) % size]];
    Topology::unlabelled(size, (0..size).flat_map(next).filter(|[one, other]| one != other))
}

fn abilene() -> Topology {
    let mut topology = Topology::default();
    for (at, (label, latitude, longitude, neighbours)) in ABILENE.into_iter().enumerate() {
        let position = Position::new(latitude, longitude);
        topology.switches.push(Switch { label: label.to_owned(), position, id: String::new() });
        topology.links.extend(neighbours.iter().map(|other| [at, *other]));
    }
    topology
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn generated_topologies_have_their_sizes_and_degrees() {
        for (text, expected) in [
            ("tree,3,2", (7, 6, 3)),
            ("Fat-Tree, 4", (20, 32, 4)),
            ("torus,3,4", (12, 24, 4)),
            ("ring,5", (5, 5, 2)),
            ("ring,1", (1, 0, 0)),
            ("linear,4", (4, 3, 2)),
            ("abilene", (11, 14, 3)),
        ] {
            let it = Topology::generate(text).unwrap().unwrap();
            let degree = it.neighbours().iter().map(Vec::len).max().unwrap();
            assert_eq!((it.switches.len(), it.links.len(), degree), expected, "{text}");
        }
        for text in
            ["tree", "tree,0", "tree,1000,1000", "fat-tree,3", "fat-tree,1000", "torus,3", "ring,x"]
        {
            assert!(Topology::generate(text).unwrap().is_err(), "{text}");
        }
        assert!(Topology::generate("tree.gml").is_none());
    }
}
