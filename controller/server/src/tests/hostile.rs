//! Clients that speak HTTP/2 badly, on purpose, in plain bytes: each is hung up on, and others are answered all the while.

use super::*;
use tokio::io::{AsyncReadExt, AsyncWriteExt, ReadHalf, WriteHalf, split};
use tokio::net::TcpStream;

const PREFACE: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
const LONG: Duration = Duration::from_secs(60);

/// Types of frames (RFC 9113 §6).
const HEADERS: u8 = 1;
const RST_STREAM: u8 = 3;
const SETTINGS: u8 = 4;
const PING: u8 = 6;
const GOAWAY: u8 = 7;
const CONTINUATION: u8 = 9;
/// An error code (RFC 9113 §7).
const ENHANCE_YOUR_CALM: u32 = 11;

/// `:method: POST`, `:scheme: http`, `:path: /`, as the static table of HPACK numbers them (RFC 7541, appendix A).
const REQUEST: [u8; 3] = [0x83, 0x86, 0x84];

fn frame(kind: u8, flags: u8, stream: u32, payload: &[u8]) -> Vec<u8> {
    let length = u32::try_from(payload.len()).unwrap().to_be_bytes();
    [&length[1..], &[kind, flags], &stream.to_be_bytes(), payload].concat()
}

fn greeting() -> Vec<u8> {
    [PREFACE, &frame(SETTINGS, 0, 0, &[])].concat()
}

async fn dial(bench: &Bench) -> (ReadHalf<TcpStream>, WriteHalf<TcpStream>) {
    let mut stream = TcpStream::connect(&bench.address).await.unwrap();
    stream.write_all(&greeting()).await.unwrap();
    split(stream)
}

/// Reads frames until the server hangs up; returns the code with which it said goodbye, if it did.
async fn goodbye(mut reader: ReadHalf<TcpStream>) -> Option<u32> {
    let mut code = None;
    let read = async {
        let mut head = [0; 9];
        while reader.read_exact(&mut head).await.is_ok() {
            let length = u32::from_be_bytes([0, head[0], head[1], head[2]]) as usize;
            let mut payload = vec![0; length];
            if reader.read_exact(&mut payload).await.is_err() {
                return;
            }
            if head[3] == GOAWAY {
                code = payload[4..].first_chunk().copied().map(u32::from_be_bytes);
            }
        }
    };
    timeout(LONG, read).await.expect("an end of the connection");
    code
}

/// Says the same again and again until the server hangs up; returns its goodbye, and how often it was said.
async fn flood(bench: &Bench, mut next: impl FnMut(u32) -> Vec<u8>) -> (Option<u32>, u32) {
    let (reader, mut writer) = dial(bench).await;
    let said = async {
        let mut times = 0;
        while times < MOST && writer.write_all(&next(times)).await.is_ok() {
            times += 1;
        }
        times
    };
    let (code, times) = tokio::join!(goodbye(reader), said);
    answers(bench).await;
    (code, times)
}

/// How often a flood says something at most; each must end long before.
const MOST: u32 = 1_000_000;

async fn answers(bench: &Bench) {
    let status = proto::StatusRequest::default();
    bench.client().await.status(status).await.unwrap();
}

#[tokio::test]
async fn garbage_is_hung_up_on() {
    let bench = Bench::start().await;
    let long = frame(HEADERS, 0, 1, &[0; 20 << 10]);
    for garbage in [
        b"GET / HTTP/9.9\r\nhost: x\r\n\r\n".as_slice(),
        &[0; 64],
        &[0xff; 4_096],
        &[PREFACE, &[0xff; 64]].concat(),
        // No settings come first; a frame for which there is no room; headers that are none.
        &[PREFACE, &frame(PING, 0, 0, &[0; 8])].concat(),
        &[&greeting()[..], &long].concat(),
        &[&greeting()[..], &frame(HEADERS, 4, 1, &[0xff; 64])].concat(),
    ] {
        let mut stream = TcpStream::connect(&bench.address).await.unwrap();
        // It may be quicker to hang up than this is to write.
        let _ = stream.write_all(garbage).await;
        goodbye(split(stream).0).await;
        answers(&bench).await;
    }
}

#[tokio::test]
async fn rapid_resets_are_hung_up_on() {
    let bench = Bench::start().await;
    let (code, times) = flood(&bench, |n| {
        let stream = 2 * n + 1;
        let reset = frame(RST_STREAM, 0, stream, &8_u32.to_be_bytes());
        [frame(HEADERS, 4, stream, &REQUEST), reset].concat()
    })
    .await;
    assert!(times < MOST, "the server takes all of them");
    assert!(matches!(code, Some(ENHANCE_YOUR_CALM) | None), "{code:?}");
}

#[tokio::test]
async fn headers_without_end_are_hung_up_on() {
    let bench = Bench::start().await;
    let (_, times) = flood(&bench, |n| match n {
        0 => frame(HEADERS, 0, 1, &REQUEST),
        // A header that is in no table, of 100 octets, again and again.
        _ => frame(CONTINUATION, 0, 1, &[&[0, 1, b'x', 100][..], &[b'x'; 100]].concat()),
    })
    .await;
    assert!(times < 10_000, "{times} frames were taken");
}

#[tokio::test]
async fn what_a_client_may_ask_for_at_once_is_told_to_it() {
    let bench = Bench::start().await;
    let (mut reader, _writer) = dial(&bench).await;
    let mut head = [0; 9];
    reader.read_exact(&mut head).await.unwrap();
    assert_eq!(head[3], SETTINGS);
    let mut payload = vec![0; usize::from(u16::from_be_bytes([head[1], head[2]]))];
    reader.read_exact(&mut payload).await.unwrap();
    let setting = |entry: &[u8]| {
        let value = entry[2..].first_chunk().copied().map(u32::from_be_bytes);
        (u16::from_be_bytes([entry[0], entry[1]]), value.unwrap())
    };
    let settings: BTreeMap<u16, u32> = payload.chunks_exact(6).map(setting).collect();
    // SETTINGS_MAX_CONCURRENT_STREAMS and SETTINGS_MAX_HEADER_LIST_SIZE (RFC 9113 §6.5.2).
    assert_eq!((settings[&3], settings[&6]), (64, 16 << 10));
}
