//! `baton ready`: checks the readiness of one node at its HTTP port.
//!
//! It is the health check of a container, which has no other program that could ask.

use super::args::Common;
use super::exit::{Exit, Failure};
use super::out;
use baton_proto::http::get;
use serde::Serialize;
use std::io;
use tokio::time::timeout;

pub(super) async fn ready(common: &Common, http: &str) -> Result<(), Failure> {
    if common.admin != ["127.0.0.1:6655"] && http == "127.0.0.1:6656" {
        out::notice(format!("this asks the node at {http}; name another with --http, not --admin"));
    }
    let answer = timeout(common.timeout(), get(http, "/readyz", MAX_ANSWER)).await;
    let no_node = |why: String| {
        Failure::new(Exit::Unhealthy, format!("no node answers at {http}"), why)
            .hint("name the HTTP port of the node: --http HOST:PORT")
    };
    let readiness = match answer.unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into())) {
        Ok(answer) => Readiness::of(answer.status().as_u16(), answer.body()),
        Err(error) if error.kind() == io::ErrorKind::InvalidData => None,
        Err(error) => return Err(no_node(error.to_string())),
    };
    let readiness = readiness.ok_or_else(|| no_node("this is another server".to_owned()))?;
    out::show(common.output, &readiness, Readiness::describe)?;
    if readiness.ready {
        return Ok(());
    }
    let why = readiness.reasons.join("; ");
    Err(Failure::new(Exit::Unhealthy, format!("the node at {http} is not ready"), why)
        .hint("see the state of the cluster: baton status"))
}

#[derive(Debug, Eq, PartialEq, Serialize)]
struct Readiness {
    ready: bool,
    reasons: Vec<String>,
}

impl Readiness {
    /// Reads the answer to `GET /readyz`: 200, or 503 with a reason in each line.
    fn of(status: u16, body: &str) -> Option<Self> {
        match status {
            200 => Some(Self { ready: true, reasons: vec![] }),
            503 => Some(Self { ready: false, reasons: body.lines().map(str::to_owned).collect() }),
            _ => None,
        }
    }

    fn describe(&self) -> String {
        if self.ready { "ready\n".to_owned() } else { String::new() }
    }
}

const MAX_ANSWER: usize = 64 << 10;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_answer_is_ready_or_gives_every_reason() {
        let read =
            |code, body| Readiness::of(code, body).map(|it| (it.ready, it.reasons.join("; ")));
        assert_eq!(read(503, "no leader\nno lease\n"), Some((false, "no leader; no lease".into())));
        assert_eq!(read(200, "ok\n"), Some((true, String::new())));
        assert_eq!(read(404, ""), None);
    }
}
