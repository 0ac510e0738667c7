//! Passes what a program prints to the node's log, and keeps its last lines for `baton app logs`.

use baton_registry::Output;
use std::io::{self, BufRead, BufReader, PipeWriter, Read};

const MAX_LINES: usize = 1_000;
/// A longer line is split.
const MAX_LINE_BYTES: u64 = 4 << 10;

/// Returns a pipe, which a thread reads until all of its writers are closed.
pub(super) fn pipe(app: String, output: Output) -> io::Result<PipeWriter> {
    let (reader, writer) = io::pipe()?;
    std::thread::Builder::new().name(format!("output-{app}")).spawn(move || {
        let (mut reader, mut line) = (BufReader::new(reader), Vec::new());
        while (&mut reader)
            .take(MAX_LINE_BYTES)
            .read_until(b'\n', &mut line)
            .is_ok_and(|bytes| bytes > 0)
        {
            // It may quote packets, and is shown in terminals.
            let text = String::from_utf8_lossy(&std::mem::take(&mut line))
                .trim_end()
                .replace(char::is_control, " ");
            tracing::info!(app, "{text}");
            let mut lines = output.lock();
            let at_us = lines
                .back()
                .map_or(0, |(last, _)| last + 1)
                .max(baton_metrics::clock::unix_ms() * 1_000);
            if lines.len() == MAX_LINES {
                lines.pop_front();
            }
            lines.push_back((at_us, text));
        }
    })?;
    Ok(writer)
}
