//! Single HTTP requests in plain text, for a node's health and metrics, and for its guest.

use crate::peer::{GuestCall, GuestResponse, HttpHeader};
use http_body_util::{BodyExt, Full, Limited};
use hyper::body::Bytes;
use hyper::client::conn::http1;
use hyper::header::{CONNECTION, HOST, HeaderMap, HeaderValue};
pub use hyper::{Request, Response, StatusCode};
use hyper_util::rt::TokioIo;
use platform::net::TcpStream;
use std::io;

/// Sends a GET to `address` (`host:port`); see [`send`].
pub async fn get(address: &str, path: &str, max_bytes: usize) -> io::Result<Response<String>> {
    send(address, Request::get(path).body(String::new()).map_err(io::Error::other)?, max_bytes)
        .await
}

/// Sends a request on a new connection, and returns the whole response. The caller limits the time.
///
/// # Errors
/// The kind is `InvalidData` if the response is not HTTP, or its body has more than `max_bytes`.
pub async fn send(
    address: &str,
    request: Request<String>,
    max_bytes: usize,
) -> io::Result<Response<String>> {
    let response = exchange(address, request.map(String::into_bytes), max_bytes).await?;
    Ok(response.map(|body| String::from_utf8_lossy(&body).into_owned()))
}

/// Passes a call on to the guest at `address`, as [`send`] would.
#[doc(hidden)]
pub async fn call_guest(
    address: &str,
    call: GuestCall,
    max_bytes: usize,
) -> io::Result<GuestResponse> {
    let request = Request::builder().method(&*call.method).uri(call.target);
    let request = call.headers.into_iter().fold(request, |all, it| all.header(it.name, it.value));
    let (head, body) =
        exchange(address, request.body(call.body).map_err(io::Error::other)?, max_bytes)
            .await?
            .into_parts();
    Ok(GuestResponse {
        status: head.status.as_u16().into(),
        headers: passed_on(&head.headers),
        body,
    })
}

/// Returns the headers that a proxy passes on (RFC 9110 §7.6.1).
#[doc(hidden)]
pub fn passed_on(headers: &HeaderMap) -> Vec<HttpHeader> {
    const OF_ONE_HOP: [&str; 7] = [
        "connection",
        "content-length",
        "expect",
        "keep-alive",
        "te",
        "transfer-encoding",
        "upgrade",
    ];
    let passed = headers.iter().filter(|(name, _)| !OF_ONE_HOP.contains(&name.as_str()));
    passed
        .map(|(name, value)| HttpHeader {
            name: name.to_string(),
            value: value.as_bytes().to_vec(),
        })
        .collect()
}

async fn exchange(
    address: &str,
    request: Request<Vec<u8>>,
    max_bytes: usize,
) -> io::Result<Response<Vec<u8>>> {
    let mut request = request.map(Full::<Bytes>::from);
    let stream = TcpStream::connect(address).await?;
    let host = HeaderValue::from_str(address).map_err(io::Error::other)?;
    request.headers_mut().entry(HOST).or_insert(host);
    request.headers_mut().insert(CONNECTION, HeaderValue::from_static("close"));
    let (mut sender, connection) = http1::handshake(TokioIo::new(stream)).await.map_err(invalid)?;
    let exchange = async move {
        let (head, body) = sender.send_request(request).await.map_err(invalid)?.into_parts();
        let body = Limited::new(body, max_bytes).collect().await.map_err(invalid)?.to_bytes();
        Ok(Response::from_parts(head, body.into()))
    };
    // An error of the connection also fails the exchange.
    tokio::join!(exchange, connection).0
}

fn invalid(error: impl Into<tonic::codegen::StdError>) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, error)
}

#[cfg(test)]
mod tests {
    use super::*;
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::net::TcpListener;

    async fn answered_with(bytes: &str) -> io::Result<Response<String>> {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap().to_string();
        let server = async {
            let (mut stream, _) = listener.accept().await.unwrap();
            assert!(stream.read(&mut [0; 1024]).await.unwrap() > 0);
            stream.write_all(bytes.as_bytes()).await.unwrap();
        };
        tokio::join!(get(&address, "/", 9), server).0
    }

    #[tokio::test]
    async fn a_response_is_whole_or_an_error() {
        let response = answered_with("HTTP/1.1 503 x\r\na: b\r\n\r\nno quorum").await.unwrap();
        assert_eq!((response.status().as_u16(), response.body().as_str()), (503, "no quorum"));
        let too_long = "HTTP/1.1 200 OK\r\n\r\n0123456789";
        for broken in ["", "HTTP/1.1 200 OK\r\n", "SSH-2.0-x\r\n", "x\r\n\r\ny", too_long] {
            let error = answered_with(broken).await.unwrap_err();
            assert_eq!(error.kind(), io::ErrorKind::InvalidData, "{broken:?}");
        }
    }
}
