//! The real parsers judge the scanners.

use super::cost;
use baton_proto::peer::{AddressClaim, Envelope, Host};
use proptest::collection::vec;
use proptest::prelude::*;
use prost::Message;
use serde_json::{Value, json};

const TEXT: &str = r#"[\[\]{}"\\:, a-]{0,12}"#;

fn any_json() -> impl Strategy<Value = Value> {
    let leaf = prop_oneof![Just(json!(0)), TEXT.prop_map(Value::from)];
    leaf.prop_recursive(4, 200, 20, |inner| {
        prop_oneof![
            vec(inner.clone(), 0..20).prop_map(Value::from),
            vec((TEXT, inner), 0..4).prop_map(Value::from_iter),
        ]
    })
}

/// Returns the bytes that a parsed value has on the heap. A node of a map has room for 11 entries.
fn heap_bytes(value: &Value) -> usize {
    match value {
        Value::String(text) => text.capacity(),
        Value::Array(items) => {
            items.capacity() * size_of::<Value>() + items.iter().map(heap_bytes).sum::<usize>()
        }
        Value::Object(map) => {
            let entries = map.iter().map(|(key, value)| key.capacity() + heap_bytes(value));
            map.len().next_multiple_of(11) * size_of::<(String, Value)>() + entries.sum::<usize>()
        }
        Value::Null | Value::Bool(_) | Value::Number(_) => 0,
    }
}

#[test]
fn the_depth_check_agrees_with_the_parser_at_every_depth_near_the_limit() {
    for depth in 120..135 {
        let json = format!(r#"{}"\"[[", "]\\", {{}}{}"#, "[".repeat(depth), "]".repeat(depth));
        let is_read = serde_json::from_str::<Value>(&json).is_ok();
        assert_eq!(cost::check_depth("body", &json).is_ok(), is_read, "{depth}");
    }
}

proptest! {
    #[test]
    fn json_passes_exactly_if_an_application_can_read_it(inner in any_json(), depth in 120..130_usize) {
        let text = format!("{}{inner}{}", "[".repeat(depth), "]".repeat(depth));
        prop_assert_eq!(cost::check_depth("body", &text).is_ok(), serde_json::from_str::<Value>(&text).is_ok());
    }

    #[test]
    fn the_estimate_covers_parsed_json(value in any_json()) {
        let text = value.to_string();
        let taken = heap_bytes(&serde_json::from_str(&text).unwrap());
        prop_assert!(cost::of_json(text.as_bytes()) >= taken);
        // A file's values exist as YAML and as JSON.
        prop_assert!(cost::of_yaml(text.as_bytes()) >= 2 * taken);
    }

    #[test]
    fn the_estimate_covers_a_decoded_message(claims in vec(0..40_usize, 2..40), dpid: u64) {
        let host = |count| Host { dpid, claims: vec![AddressClaim::default(); count], ..Host::default() };
        let sent = Envelope { hosts: claims.into_iter().map(host).collect(), ..Envelope::default() };
        // The decoder skips these unknown fields: 32 bits, 64 bits, and a group.
        let bytes = [b"\x7d1234\x7912345678\x7b\x7c", &sent.encode_to_vec()[..]].concat();
        let hosts = Envelope::decode(&bytes[..]).unwrap().hosts;
        let claims: usize = hosts.iter().map(|host| host.claims.capacity()).sum();
        prop_assert!(cost::of_fields(&bytes) >= hosts.capacity() * size_of::<Host>() + claims * size_of::<AddressClaim>());
    }

    #[test]
    fn any_bytes_have_an_estimate_in_proportion(bytes in vec(any::<u8>(), 0..200)) {
        for estimate in [cost::of_yaml, cost::of_json, cost::of_protobuf] {
            prop_assert!((bytes.len() * cost::BYTE..=bytes.len() * cost::YAML_VALUE).contains(&estimate(&bytes)));
        }
    }
}
