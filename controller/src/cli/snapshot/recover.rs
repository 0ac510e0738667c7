//! `baton snapshot recover`: makes this machine's node the first of a new cluster.

use super::{Summary, file_name, read};
use crate::cli::args::{Common, Recover};
use crate::cli::exit::{Exit, Failure};
use crate::cli::{actor, block_on, config, out};
use baton_config::Config;
use baton_log::audit::restored::{OWN_DATA, Restored};
use baton_node::node::{Recovery, RecoveryError};
use baton_pki::utc::unix_ms;
use consensus::Archive;
use serde::Serialize;
use std::path::{Path, PathBuf};

pub(super) fn recover(common: &Common, args: &Recover) -> Result<(), Failure> {
    let (archive, left_out) = args.file.as_deref().map(read_source).transpose()?.unzip();
    let (_, config) = Config::load_to_join(&args.config).map_err(|error| config::wrong(&error))?;
    if args.rejoin && config.by_name.is_none() {
        let why = "only nodes with node.name join by themselves";
        return Err(Failure::new(Exit::Usage, "--rejoin", why).hint(UNCHANGED));
    }
    let others = match (&config.by_name, args.rejoin) {
        (Some(_), true) => "the others then set their data aside, and join".to_owned(),
        (Some(_), false) => {
            "empty nodes then join, and those with the former cluster's data stop".to_owned()
        }
        (None, _) => format!(
            "then start the others with empty data directories and --join {}",
            config.advertised.peer
        ),
    };
    let snapshot =
        args.file.as_ref().zip(archive.as_ref()).map(|(file, archive)| Summary::of(file, archive));
    let from = snapshot.as_ref().map_or(OWN_DATA.to_owned(), |summary| {
        format!("{}, digest {}", file_name(&summary.file), summary.digest)
    });
    let recovery = block_on(async { Recovery::check(config, archive).await.map_err(failure) })?;
    if !args.force && !recovery.objections.is_empty() {
        return Err(Failure::new(Exit::Refused, NOT_RECOVERED, recovery.objections.join("; "))
            .hint(UNCHANGED)
            .hint("if the majority is gone, run this without a file on the machine with the newest data")
            .hint("to replace what these nodes have, add --force"));
    }
    let (overruled, unanswered) = (recovery.objections.clone(), recovery.unanswered.clone());
    let mut result = Recovered {
        node: None,
        set_aside: None,
        dry_run: args.dry_run,
        overruled,
        unanswered,
        snapshot,
        left_out: left_out.flatten().or(recovery.left_out.clone()),
    };
    if !args.dry_run {
        let record =
            Restored { at_ms: unix_ms(), actor: actor(), from, reason: args.reason.clone() };
        let (node, set_aside) =
            recovery.carry_out(&record, args.rejoin, args.force).map_err(failure)?;
        (result.node, result.set_aside) = (Some(node.0), set_aside);
    }
    out::show(common.output, &result, Recovered::text)?;
    if !args.dry_run {
        out::notice(format!("next: start this node, unless it runs; {others}"));
    }
    Ok(())
}

/// Also returns what a damaged data directory lacks.
fn read_source(path: &Path) -> Result<(Archive, Option<String>), Failure> {
    if !path.is_dir() {
        return Ok((read(path, NOT_RECOVERED)?, None));
    }
    let dir = baton_config::data_dir(path, platform::user_id());
    let archive = Archive::of_damaged_directory(&dir, unix_ms());
    let archive = archive.map_err(|error| failure(RecoveryError::Unchanged(error.to_string())))?;
    archive.ok_or_else(|| failure(RecoveryError::NoData(path.to_owned())))
}

fn failure(error: RecoveryError) -> Failure {
    let failure = |exit| Failure::new(exit, NOT_RECOVERED, error.to_string());
    match error {
        RecoveryError::NoData(_) => failure(Exit::NotFound)
            .hint(UNCHANGED)
            .hint("name a snapshot, or run this on a machine that has kept its data"),
        RecoveryError::Unchanged(_) => failure(Exit::Failed).hint(UNCHANGED),
        RecoveryError::Unfinished(_) => {
            failure(Exit::Failed).hint("no data is deleted; remove the cause, and run this again")
        }
    }
}

/// Result of a recovery.
#[derive(Serialize)]
struct Recovered {
    node: Option<u64>,
    set_aside: Option<PathBuf>,
    dry_run: bool,
    overruled: Vec<String>,
    unanswered: Vec<String>,
    snapshot: Option<Summary>,
    left_out: Option<String>,
}

impl Recovered {
    fn text(&self) -> String {
        let mut text = self.snapshot.as_ref().map(Summary::text).unwrap_or_default();
        text.extend(self.overruled.iter().map(|objection| format!("overruled: {objection}\n")));
        text.extend(self.left_out.iter().map(|what| format!("left out: {what}\n")));
        if !self.unanswered.is_empty() {
            text += &format!(
                "warning: no answer from {}; the new cluster lacks any newer flows, access rules and other changes that are stored there\n",
                self.unanswered.join(", ")
            );
        }
        text += &match self.node {
            Some(node) => format!("node {node} is the only member of a new cluster\n"),
            None => "this node would be the only member of a new cluster\n".to_owned(),
        };
        text.extend(
            self.set_aside.iter().map(|dir| format!("its former data is in {}\n", dir.display())),
        );
        text
    }
}

const NOT_RECOVERED: &str = "nothing was recovered";
const UNCHANGED: &str = "nothing has changed";
