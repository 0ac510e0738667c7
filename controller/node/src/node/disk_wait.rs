//! A node whose disk is full waits for room, and says so over HTTP.

use super::{Api, RunError, bind, service};
use crate::config::Config;
use crate::disk::{Shortage, room};
use crate::metrics::Metrics;
use tonic::codegen::StdError;

/// Waits for room in the data directory, if there is too little, and says so over HTTP meanwhile. Returns whether
/// the node shall start; otherwise `stop` came first.
pub(super) async fn wait_for_room(
    config: &Config,
    api: &dyn Api,
    stop: impl Future<Output = ()>,
) -> Result<bool, RunError> {
    let shortage = Shortage::under(&config.data_dir);
    if shortage.is_over() {
        return Ok(true);
    }
    shortage.log();
    let listener = bind("metrics and health", config.listen.http).await?;
    // A start that waits for an operator would run into the time limit of the service manager.
    service::tell(service::State::Ready);
    let metrics = Metrics::of(config.node, &config.data_dir);
    let server = api.serve_waiting(listener, config.data_dir.clone(), metrics);
    tokio::select! {
        error = server => Err(RunError::Server { what: "the HTTP server", error: ended(error) }),
        () = stop => Ok(false),
        () = room(&config.data_dir) => Ok(true),
    }
}

fn ended(end: Result<(), StdError>) -> String {
    end.err().map_or_else(|| "it ended".to_owned(), |error| error.to_string())
}
