//! `baton decode`: OpenFlow messages in hexadecimal, one a line, as JSON, one object a line.
//!
//! ```text
//! 040200080000002a  ->  {"ok":true,"version":"1.3","type":"OFPT_ECHO_REQUEST","xid":42,"length":8,…}
//! 0702000800000000  ->  {"ok":false,"error":"…","reply":{"type":1,"code":0},"reply_name":"OFPBRC_BAD_VERSION"}
//! zz                ->  {"ok":false,"error":"…"}
//! ```
//!
//! Every line has exactly one answer, so that two programs can speak to each other line by line.

use bytes::Bytes;
use openflow::{ErrorCode, ErrorMessage, Frame, Refusal, Version};
use serde::Serialize;
use serde_json::{Value, json};
use std::io::{self, BufRead, BufReader, Read, Write};

/// Decodes every line of `input` to `output`; fails only if one of them does.
pub(crate) fn decode_lines(input: impl Read, mut output: impl Write) -> io::Result<()> {
    let (mut input, mut line) = (BufReader::new(input), Vec::new());
    loop {
        line.clear();
        let mut bounded = (&mut input).take(MAX_LINE as u64 + 1);
        if bounded.read_until(b'\n', &mut line)? == 0 {
            return output.flush();
        }
        let answer = if line.len() > MAX_LINE && line.last() != Some(&b'\n') {
            input.skip_until(b'\n')?;
            Answer::garbage(format!("a line of more than {MAX_LINE} characters"))
        } else {
            decode_line(&line)
        };
        serde_json::to_writer(&mut output, &answer)?;
        output.write_all(b"\n")?;
        // The next read may wait for a caller that waits for this answer.
        if !input.buffer().contains(&b'\n') {
            output.flush()?;
        }
    }
}

/// The result for one line.
#[derive(Debug, Serialize)]
#[serde(untagged)]
enum Answer {
    Message(Message),
    Refused {
        ok: bool,
        error: String,
        /// Numbers of the error that answers the message, as its version has them.
        reply: ErrorCode,
        /// What the version calls it.
        #[serde(skip_serializing_if = "Option::is_none")]
        reply_name: Option<&'static str>,
    },
    Garbage {
        ok: bool,
        error: String,
    },
}

#[derive(Debug, Serialize)]
struct Message {
    ok: bool,
    version: String,
    r#type: &'static str,
    xid: u32,
    /// Bytes, the header included.
    length: usize,
    /// The message, encoded again.
    reencoded: String,
    body: Value,
}

impl Answer {
    fn garbage(error: impl Into<String>) -> Self {
        Self::Garbage { ok: false, error: error.into() }
    }
}

fn decode_line(line: &[u8]) -> Answer {
    match bytes_of(line) {
        Ok(bytes) => decode_message(&Bytes::from(bytes)),
        Err(error) => Answer::garbage(error),
    }
}

fn decode_message(bytes: &Bytes) -> Answer {
    let frame = match Frame::decode(bytes) {
        Ok(frame) => frame,
        Err(refusal) => return refused(&refusal),
    };
    let mut reencoded = Vec::with_capacity(bytes.len());
    if let Err(error) = frame.encode(&mut reencoded) {
        return Answer::garbage(error.to_string());
    }
    let mut body = match serde_json::to_value(&frame.message) {
        Ok(body) => as_object(body),
        Err(error) => return Answer::garbage(format!("the message has no JSON: {error}")),
    };
    if let openflow::Message::Error(error) = &frame.message {
        name_error(error, frame.version, &mut body);
    }
    Answer::Message(Message {
        ok: true,
        version: version_of(bytes[0]),
        r#type: frame.type_name(),
        xid: frame.xid.0,
        length: bytes.len(),
        reencoded: hex::encode(&reencoded),
        body,
    })
}

fn refused(refusal: &Refusal) -> Answer {
    let reply = refusal.reply();
    // The error for an unsupported version has the same numbers in all versions.
    let version = refusal.quote.first().copied().and_then(Version::from_wire);
    let version = version.unwrap_or(Version::V1_3);
    Answer::Refused {
        ok: false,
        error: refusal.error.to_string(),
        reply: reply.code.to_wire(version),
        reply_name: reply.name(version),
    }
}

/// Adds an error's wire numbers, and its name in this version or extension.
fn name_error(error: &ErrorMessage, version: Version, body: &mut Value) {
    let ErrorCode { kind, code } = error.code.to_wire(version);
    body["type"] = kind.into();
    body["code"] = code.into();
    if let Some(name) = error.name(version) {
        body["name"] = name.into();
    }
}

/// Returns the version for the first byte of a message. A hello can have any version; an unknown one is shown as its byte.
fn version_of(byte: u8) -> String {
    match (Version::from_wire(byte), byte) {
        (Some(version), _) => version.to_string(),
        (None, 2) => "1.1".to_owned(),
        (None, 3) => "1.2".to_owned(),
        (None, byte) => format!("{byte:#04x}"),
    }
}

/// A body is always an object: messages without fields have an empty one.
fn as_object(body: Value) -> Value {
    match body {
        Value::Object(_) => body,
        Value::Null => json!({}),
        data => json!({ "data": data }),
    }
}

fn bytes_of(line: &[u8]) -> Result<Vec<u8>, String> {
    let digits: Vec<u8> = line.iter().copied().filter(|c| !c.is_ascii_whitespace()).collect();
    if digits.is_empty() {
        return Err("an empty line".to_owned());
    }
    if let Some(index) = digits.iter().position(|digit| !digit.is_ascii_hexdigit()) {
        return Err(format!("character {} is no hexadecimal digit", index + 1));
    }
    hex::decode(&digits)
        .map_err(|_| format!("an odd number of hexadecimal digits, {}", digits.len()))
}

/// Room for the longest OpenFlow message, with a blank after each byte.
const MAX_LINE: usize = 3 * 65_536;

#[cfg(test)]
mod tests {
    use super::*;

    fn decode(input: &[u8]) -> Vec<Value> {
        let mut output = Vec::new();
        decode_lines(input, &mut output).unwrap();
        let text = String::from_utf8(output).unwrap();
        text.lines().map(|line| serde_json::from_str(line).unwrap()).collect()
    }

    #[test]
    fn a_message_comes_back_with_its_fields_and_bytes() {
        let role = "0418001800000007 0000000200000000 0000000000000003\n";
        let echo = "04 02 00 0A 00 00 00 2a be ef\r\n";
        let barrier = "0514000800000001";
        let expected = [
            json!({
                "ok": true, "version": "1.3", "type": "OFPT_ROLE_REQUEST", "xid": 7, "length": 24,
                "reencoded": "041800180000000700000002000000000000000000000003",
                "body": { "role": "master", "short_id": 0, "generation_id": 3 },
            }),
            json!({
                "ok": true, "version": "1.3", "type": "OFPT_ECHO_REQUEST", "xid": 42, "length": 10,
                "reencoded": "0402000a0000002abeef", "body": { "data": "beef" },
            }),
            json!({
                "ok": true, "version": "1.4", "type": "OFPT_BARRIER_REQUEST", "xid": 1, "length": 8,
                "reencoded": "0514000800000001", "body": {},
            }),
        ];
        assert_eq!(decode(format!("{role}{echo}{barrier}").as_bytes()), expected);
    }

    #[test]
    fn the_keys_come_in_the_documented_order() {
        let mut output = Vec::new();
        decode_lines(&b"0402000800000000\n"[..], &mut output).unwrap();
        let expected = "{\"ok\":true,\"version\":\"1.3\",\"type\":\"OFPT_ECHO_REQUEST\",\"xid\":0,\
             \"length\":8,\"reencoded\":\"0402000800000000\",\"body\":{\"data\":\"\"}}\n";
        assert_eq!(String::from_utf8(output).unwrap(), expected);
    }

    #[test]
    fn a_refusal_names_the_reply() {
        let version = decode(b"0702000800000000\n");
        assert_eq!(
            (&version[0]["ok"], &version[0]["reply"]),
            (&json!(false), &json!({"type": 1, "code": 0}))
        );
        let length = decode(b"041800080000000a\n");
        assert_eq!(length[0]["reply"], json!({"type": 1, "code": 6}));
        assert!(length[0]["error"].as_str().is_some_and(|error| !error.is_empty()));
    }

    #[test]
    fn an_error_has_its_name_and_the_numbers_of_its_version() {
        for (message, kind, code, name) in [
            ("0101000c00000007 00030001", 3, 1, json!("OFPFMFC_OVERLAP")),
            ("0401000c00000007 00030001", 3, 1, json!("OFPBIC_UNSUP_INST")),
            ("0401001000000007 ffff0004 00002320", 0xffff, 4, json!("NXBRC_MUST_BE_ZERO")),
            ("0501000c00000007 00110006", 17, 6, json!("OFPBFC_BAD_TYPE")),
            // Made up, or of another version.
            ("0101000c00000007 00030063", 3, 99, json!(null)),
            ("0401000c00000007 00110006", 17, 6, json!(null)),
            ("0401001000000007 ffff0004 00002321", 0xffff, 4, json!(null)),
        ] {
            let body = &decode(message.as_bytes())[0]["body"];
            assert_eq!(
                (&body["type"], &body["code"], &body["name"]),
                (&json!(kind), &json!(code), &name),
                "{message}"
            );
        }
        let refused = decode(b"010e000800000007");
        assert_eq!(refused[0]["reply_name"], "OFPBRC_BAD_LEN");
        let command = "01 0e 0048 00000007 003820ff 0000 000000000000 000000000000 0000 00 00 0000 00 00
             0000 00000000 00000000 0000 0000 0000000000000000 0005 0000 0000 0000 ffffffff ffff 0000"
            .replace('\n', " ");
        let refused = &decode(command.as_bytes())[0];
        assert_eq!(refused["reply"], json!({"type": 3, "code": 4}));
        assert_eq!(refused["reply_name"], "OFPFMFC_BAD_COMMAND");
    }

    /// A hello may come in any version, and a type may be another version's.
    #[test]
    fn no_version_and_no_type_is_made_up() {
        for (message, version, kind) in [
            ("0100000800000007", "1.0", "OFPT_HELLO"),
            ("0200000800000007", "1.1", "OFPT_HELLO"),
            ("0300000800000007", "1.2", "OFPT_HELLO"),
            ("0700000800000007", "0x07", "OFPT_HELLO"),
            ("6300000800000007", "0x63", "OFPT_HELLO"),
            ("0116000800000007", "1.0", "OFPT_UNKNOWN"),
            ("041e000800000007", "1.3", "OFPT_UNKNOWN"),
            ("0516000800000007", "1.4", "OFPT_UNKNOWN"),
            ("0523000800000007", "1.4", "OFPT_UNKNOWN"),
            ("0663000800000007", "1.5", "OFPT_UNKNOWN"),
        ] {
            let read = &decode(message.as_bytes())[0];
            assert_eq!((&read["version"], &read["type"]), (&json!(version), &json!(kind)));
            assert_eq!(read["reencoded"], message);
        }
    }

    #[test]
    fn garbage_has_an_error_and_no_reply() {
        for (line, expected) in [
            (&b"\n"[..], "an empty line"),
            (b"040\n", "an odd number of hexadecimal digits, 3"),
            (b"0x04\n", "character 2 is no hexadecimal digit"),
            (b"\xff\xfe\n", "character 1 is no hexadecimal digit"),
        ] {
            assert_eq!(decode(line), [json!({ "ok": false, "error": expected })]);
        }
    }

    #[test]
    fn every_line_has_one_answer_even_one_without_end() {
        let mut input = vec![b'0'; 10 * MAX_LINE];
        input.extend(b"\n0402000800000000\n\n");
        let answers = decode(&input);
        assert_eq!(answers.len(), 3);
        let expected = format!("a line of more than {MAX_LINE} characters");
        assert_eq!(answers[0], json!({ "ok": false, "error": expected }));
        assert_eq!(answers[1]["ok"], json!(true));
    }
}
