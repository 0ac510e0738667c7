//! A guest's REST calls as the log keeps them: keys of the application [`Decider::APP`], each with a JSON list of texts.
//!
//! ```text
//! call/000000000007   [method, target, content type, body, digest of the answer]    
//! call/000000000009   []                                                            here a call has found no room
//! ```

use baton_app::limits::{MAX_CLUSTER_STATE, MAX_CLUSTER_VALUE};
use baton_proto::peer::{GuestCall, GuestResponse, HttpHeader};
use serde_json::Value;
use state::{AppWrite, Decider, Ownership};
use std::ops::Bound::{Excluded, Unbounded};
use tonic::Status;

pub(super) enum Stored {
    /// A call, and the digest of its first answer.
    Call(GuestCall, Option<String>),
    Gap,
}

const PREFIX: &str = "call/";
const GAP: &str = "[]";
/// Bytes of all calls. The rest of the applications' state stays free, so that another guest can be named.
const MAX_BYTES: usize = MAX_CLUSTER_STATE / 4 * 3;
/// A number with so many characters is taken for a time.
const TIME_LENGTH: usize = 8;

/// Returns the first call after a number.
pub(super) fn next(state: &Ownership, after: u64) -> Option<(u64, Stored)> {
    state.apps().get(Decider::APP)?.range((Excluded(key(after)), Unbounded)).find_map(
        |(key, item)| {
            let number = number_of(key)?;
            let mut texts = serde_json::from_str::<Vec<String>>(&item.value).ok()?.into_iter();
            let Some(method) = texts.next() else { return Some((number, Stored::Gap)) };
            let (target, kind, body) = (texts.next()?, texts.next()?, texts.next()?);
            let header = HttpHeader { name: "content-type".to_owned(), value: kind.into() };
            let headers = Vec::from_iter((!header.value.is_empty()).then_some(header));
            let call = GuestCall { method, target, headers, body: body.into() };
            Some((number, Stored::Call(call, texts.next())))
        },
    )
}

pub(super) fn has(state: &Ownership, number: u64) -> bool {
    state.apps().get(Decider::APP).is_some_and(|all| all.contains_key(&key(number)))
}

/// Returns how much of its room the store takes, in percent.
pub(super) fn used(state: &Ownership) -> usize {
    let all = state.apps().get(Decider::APP).into_iter().flat_map(|map| map.iter());
    all.map(|(key, item)| Decider::APP.len() + key.len() + item.value.len()).sum::<usize>() * 100
        / MAX_BYTES
}

/// Returns the number of a call and the write that keeps it; nothing if a full store ends with a gap already.
/// Its other headers may hold secrets, which stay out of the log.
pub(super) fn record(
    state: &Ownership,
    call: &GuestCall,
    answer: &GuestResponse,
) -> Result<Option<(u64, AppWrite)>, Status> {
    let kind = call.headers.iter().find(|header| header.name == "content-type");
    let kind = kind.map(|header| String::from_utf8_lossy(&header.value)).unwrap_or_default();
    let body = str::from_utf8(&call.body)
        .map_err(|_| Status::invalid_argument("a body that changes something must be UTF-8"))?;

    let texts = [&*call.method, &call.target, &kind, body, &digest(answer)].map(Value::from);
    let mut forms = (4..=5).rev().map(|count| Value::from(&texts[..count]).to_string());
    let mut value = forms.find(|value| value.len() <= MAX_CLUSTER_VALUE).ok_or_else(|| {
        Status::invalid_argument(format!(
            "a call that changes something may have {MAX_CLUSTER_VALUE} bytes"
        ))
    })?;
    if used(state) >= 100 {
        let last = state
            .apps()
            .get(Decider::APP)
            .and_then(|all| all.iter().rfind(|(key, _)| key.starts_with(PREFIX)));
        if last.is_some_and(|(_, item)| item.value == GAP) {
            return Ok(None);
        }
        value = GAP.to_owned();
    }
    // It is above the numbers of deleted calls too.
    let number = state.apps_revision() + 1;
    Ok(Some((
        number,
        AppWrite {
            app: Decider::APP.to_owned(),
            key: key(number),
            value: Some(value),
            expects: Some(0),
        },
    )))
}

/// The way to a store that every guest can follow.
pub(super) const CLEAR: &str = "baton app unset baton-guest call/ --prefix, restart all guests, and send the configuration again";

/// Returns a digest that is the same in every build (FNV-1a). Times and the layout of JSON do not count.
pub(super) fn digest(answer: &GuestResponse) -> String {
    let json = serde_json::from_slice(&answer.body).map(|mut value: Value| {
        value.sort_all_objects();
        value.to_string()
    });
    let body = json.as_ref().map_or(&answer.body[..], String::as_bytes);
    let is_numeric = |byte: &u8| byte.is_ascii_digit() || b".:-".contains(byte);
    let parts = body.chunk_by(|one, next| is_numeric(one) && is_numeric(next));
    let add = |sum: u64, byte: &u8| (sum ^ u64::from(*byte)).wrapping_mul(0x0100_0000_01b3);
    format!(
        "{:016x}",
        parts.filter(|part| part.len() < TIME_LENGTH).flatten().fold(answer.status.into(), add)
    )
}

pub(super) fn key(number: u64) -> String {
    format!("{PREFIX}{number:012}")
}

fn number_of(text: &str) -> Option<u64> {
    text.strip_prefix(PREFIX)?.parse().ok().filter(|number| key(*number) == text)
}

#[cfg(test)]
mod tests {
    use super::*;
    use state::{Command, Op};

    #[test]
    fn ids_count_in_a_digest_and_times_do_not() {
        let of =
            |body: &str| digest(&GuestResponse { status: 200, headers: vec![], body: body.into() });
        let first = of(r#"{"id": 1, "at": "2027-01-02T10:00:00", "s": 1798884000.25}"#);
        assert_eq!(first, of(r#"{"s":1798884007.5,"at":"2027-01-03T11:00:07","id":1}"#));
        assert_ne!(first, of(r#"{"id": 2, "at": "2027-01-02T10:00:00", "s": 1798884000.25}"#));
    }

    #[test]
    fn a_full_store_refuses_no_call_and_records_one_gap() {
        let mut state = Ownership::default();
        let command = |op| Command { actor: String::new(), at_ms: 0, origin: None, op };
        state.apply(command(Op::Raise(state::Level::NEWEST)));
        let call =
            GuestCall { method: "PUT".to_owned(), body: vec![b'x'; 16_000], ..Default::default() };
        let mut last = 0;
        while let Some((number, write)) = record(&state, &call, &Default::default()).unwrap() {
            state.apply(command(Op::SetApp { write, reason: String::new() })).result.unwrap();
            last = number;
        }
        assert!(matches!(next(&state, last - 1), Some((_, Stored::Gap))));
        assert!(
            matches!(next(&state, last - 2), Some((_, Stored::Call(stored, Some(_)))) if stored == call)
        );
    }
}
