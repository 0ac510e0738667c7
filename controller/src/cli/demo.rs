//! `baton demo`: moves a switch in a temporary cluster, and counts the answers.

use super::exit::{Exit, Failure};
use super::lab;
use super::out::{self, Format};
use baton_lab::demo::{self, Demo};

pub(super) fn execute(format: Format, size: &Demo) -> Result<(), Failure> {
    let failed = |why: String| {
        Failure::new(Exit::Failed, "the demo has failed", why).hint("its nodes have been stopped")
    };
    let program = std::env::current_exe().map_err(|error| failed(error.to_string()))?;
    let runtime = tokio::runtime::Runtime::new().map_err(|error| failed(error.to_string()))?;
    let say = |line: String| {
        if matches!(format, Format::Table | Format::Wide) {
            // The same error comes again with the result.
            let _ = out::data(&(line + "\n"));
        }
    };
    let outcome = runtime.block_on(async {
        tokio::select! {
            outcome = demo::run(size, Some(program), say) => outcome.map_err(|it| failed(it.to_string())),
            () = lab::interruption() => Err(failed("it was interrupted".to_owned())),
        }
    })?;
    // Scripts read the last line of `make demo`.
    out::show(format, &outcome, |outcome| format!("{}\n", serde_json::json!(outcome)))?;
    match outcome.report.is_exactly_once() {
        true => Ok(()),
        false => Err(failed("not every packet-in was answered exactly once".to_owned())),
    }
}
