//! Reserves the memory for each large message of a gRPC stream, before the decoder gets its end.

use super::{Reservation, cost};
use axum::body::Body;
use axum::extract::Request;
use axum::middleware::map_request;
use tokio_stream::StreamExt;
use tonic::Status;
use tonic::service::Routes;

/// The message that is arriving.
#[derive(Default)]
struct Incoming {
    /// Its prefix, and its content if it is large.
    kept: Vec<u8>,
    received: usize,
    /// It lasts until the next message begins, because the decoder runs in between.
    memory: Reservation,
}

/// Makes each request end with an error at a message that the node has no memory for.
pub fn limit(routes: Routes) -> Routes {
    routes.into_axum_router().layer(map_request(limit_request)).into()
}

async fn limit_request(request: Request) -> Request {
    let mut incoming = Incoming::default();
    request.map(|body| {
        Body::from_stream(body.into_data_stream().map(move |chunk| {
            let chunk = chunk.map_err(|error| Status::from_error(error.into()))?;
            incoming.follow(&chunk).map(|()| chunk)
        }))
    })
}

impl Incoming {
    fn follow(&mut self, mut chunk: &[u8]) -> Result<(), Status> {
        if self.length() <= SMALL_BYTES {
            self.memory = Reservation::default();
        }
        while !chunk.is_empty() {
            let part;
            (part, chunk) = chunk.split_at(chunk.len().min(self.length() - self.received));
            if self.received < PREFIX_BYTES || self.length() > SMALL_BYTES {
                self.kept.extend_from_slice(part);
            }
            self.received += part.len();
            let length = self.length();
            if length > SMALL_BYTES {
                let whole = self.kept.get(PREFIX_BYTES..length).unwrap_or_default();
                self.memory.grow_to(
                    length.saturating_mul(COPIES).saturating_add(cost::of_fields(whole)),
                )?;
            }
            if self.received == length {
                self.received = 0;
                self.kept.clear();
                self.kept.shrink_to(2 * PREFIX_BYTES);
            }
        }
        Ok(())
    }

    /// Returns the bytes of the message with its prefix, as far as they are known.
    fn length(&self) -> usize {
        announced_bytes(&self.kept).saturating_add(PREFIX_BYTES)
    }
}

/// Returns the length that the prefix of a gRPC message announces, or 0 without a whole prefix.
pub fn announced_bytes(message: &[u8]) -> usize {
    message
        .first_chunk::<PREFIX_BYTES>()
        .map_or(0, |[_, length @ ..]| u32::from_be_bytes(*length) as usize)
}

/// A flag and the length (gRPC over HTTP/2, Length-Prefixed-Message).
pub const PREFIX_BYTES: usize = 5;
/// A body is in a buffer that doubles, in that of its decoder, and in its message.
pub const COPIES: usize = 4;
/// A message up to this size passes unread, so that ordinary answers to packet-ins are not copied.
const SMALL_BYTES: usize = 256 << 10;
