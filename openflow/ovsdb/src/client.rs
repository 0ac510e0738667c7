//! The JSON-RPC calls of one connection (RFC 7047 §4.1). The switch is the server, although it dials.

use crate::database::Database;
use crate::error::Error;
use crate::framing::Framer;
use crate::plan::Plan;
use crate::value::text;
use serde_json::{Value, json};

/// The node's end of a connection. At most one call of each method is open, so the method's name is the call's id.
#[derive(Debug)]
pub struct Client {
    framer: Framer,
    database: Database,
    is_transacting: bool,
    output: Vec<u8>,
}

/// What the switch has reported.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum Event {
    /// The database has arrived, or changed.
    Changed,
    /// The transaction has taken effect.
    Committed,
    /// The transaction has changed nothing, because another writer was first.
    Outdated,
    /// The transaction has changed nothing, for this reason.
    Refused(String),
}

impl Client {
    /// Returns a client whose output asks for the database.
    pub fn start() -> Self {
        let mut client = Self {
            framer: Framer::default(),
            database: Database::default(),
            is_transacting: false,
            output: Vec::new(),
        };
        client.call("monitor", &[DATABASE.into(), Value::Null, Database::monitor_requests()]);
        client
    }

    /// Takes the next bytes from the switch.
    pub fn handle(&mut self, bytes: &[u8]) -> Result<Vec<Event>, Error> {
        let mut events = Vec::new();
        for &byte in bytes {
            if let Some(message) = self.framer.push(byte)? {
                events.extend(self.handle_message(&message)?);
            }
        }
        Ok(events)
    }

    /// Returns the bytes to send.
    pub fn take_output(&mut self) -> Vec<u8> {
        std::mem::take(&mut self.output)
    }

    /// Returns the database as the switch has last reported it.
    pub fn database(&self) -> &Database {
        &self.database
    }

    /// Returns whether a transaction awaits its result. No other may start meanwhile.
    pub fn is_transacting(&self) -> bool {
        self.is_transacting
    }

    /// Sends a plan as one transaction.
    pub fn transact(&mut self, plan: &Plan) {
        self.is_transacting = true;
        self.call("transact", &[&[DATABASE.into()], plan.operations()].concat());
    }

    /// Asks the switch for a sign of life.
    pub fn probe(&mut self) {
        self.call("echo", &[]);
    }

    /// Returns the memory that the client holds.
    pub fn bytes(&self) -> usize {
        self.framer.bytes() + self.database.bytes() + self.output.capacity()
    }

    /// Returns the memory that parsing the unfinished message will take.
    pub fn parsing_bytes(&self) -> usize {
        self.framer.parsed_bytes()
    }

    fn handle_message(&mut self, message: &Value) -> Result<Option<Event>, Error> {
        let [method, id, params, result, error] =
            ["method", "id", "params", "result", "error"].map(|key| &message[key]);
        let rows = match (method.as_str(), id.as_str()) {
            (Some("update"), _) => &params[1],
            (None, Some("monitor")) if error.is_null() => result,
            (None, Some("monitor")) => return Err(Error::NoMonitor(reason(error))),
            (None, Some("transact")) if self.is_transacting => {
                self.is_transacting = false;
                return Ok(Some(outcome(result, error)));
            }
            (Some("echo"), _) => {
                // A copy of the parsed values would double their memory.
                let reply = format!(r#"{{"error":null,"id":{id},"result":{params}}}"#);
                self.output.extend_from_slice(reply.as_bytes());
                return Ok(None);
            }
            _ => return Ok(None),
        };
        self.database.update(rows).map(|()| Some(Event::Changed))
    }

    fn call(&mut self, method: &str, params: &[Value]) {
        self.send(&json!({ "id": method, "method": method, "params": params }));
    }

    fn send(&mut self, message: &Value) {
        self.output.extend_from_slice(message.to_string().as_bytes());
    }
}

fn outcome(results: &Value, error: &Value) -> Event {
    match results.as_array().into_iter().flatten().find(|result| !result["error"].is_null()) {
        // The error of a `wait` whose condition does not hold (RFC 7047 §5.2.6).
        Some(failed) if failed["error"] == "timed out" => Event::Outdated,
        Some(failed) => Event::Refused(reason(failed)),
        None if error.is_null() => Event::Committed,
        None => Event::Refused(reason(error)),
    }
}

fn reason(error: &Value) -> String {
    text(error.get("details").or(error.get("error")).unwrap_or(error))
}

const DATABASE: &str = "Open_vSwitch";
