//! The columns of tables and CSV, which scripts address by their place.
//!
//! `tests/data/columns.txt` has commands, and below each the beginnings of lines that the last release printed. A line there only
//! ever grows at its end.

use super::common::*;
use std::fs;

const EXPERIMENT: &str = "topology: tree,2,2\nload: {kind: poisson, rate: 50}\nmove_every: 200ms\nduration: 1s\ncompare: {nodes: [3, 4]}\n";

#[tokio::test(flavor = "multi_thread")]
async fn released_columns_keep_their_places() {
    let lab = start(2).await;
    for node in [2, 1] {
        place(&lab, &lab.switches[0], node).await;
    }
    let home = tempfile::tempdir().unwrap();
    fs::write(home.path().join("e.yaml"), EXPERIMENT).unwrap();
    let home = home.path().to_str().unwrap();

    let mut moved = vec![];
    for entry in include_str!("../data/columns.txt").split("$ ").skip(1) {
        let mut lines = entry.lines();
        let command = lines.next().unwrap();
        let words = Vec::from_iter(command.split(' ').map(|word| word.replace("HOME", home)));
        let printed = match &Vec::from_iter(words.iter().map(String::as_str))[..] {
            ["cat", file] => fs::read_to_string(file).unwrap(),
            arguments => lab.cluster.baton(arguments).await.unwrap().stdout,
        };
        for released in lines {
            if !printed.lines().any(|line| cells(line).starts_with(&cells(released))) {
                moved.push(format!("$ {command}\n{printed}no line begins with:\n{released}\n"));
            }
        }
    }
    assert!(moved.is_empty(), "{}\nnext: put new columns last", moved.join("\n"));
}

fn cells(line: &str) -> Vec<&str> {
    let cells = line.split("  ").flat_map(|part| part.split(','));
    cells.map(str::trim).filter(|cell| !cell.is_empty()).collect()
}
