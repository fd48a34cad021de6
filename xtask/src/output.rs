//! Writes to the standard streams that xtask shares with its children.
//!
//! Node makes a pipe non-blocking for every process that shares it. `print!` and `eprint!` then panic
//! whenever the pipe is full, so these functions wait for its reader instead.

use std::{
    io::{self, ErrorKind, Write},
    thread,
    time::Duration,
};

/// How long to wait before writing to a full pipe again.
const RETRY_INTERVAL: Duration = Duration::from_millis(10);

/// Writes `text` to standard output. A failure is ignored, because it must not stop a build or a test.
pub(crate) fn print(text: &str) {
    let _ = Waiting(io::stdout().lock()).write_all(text.as_bytes());
}

/// Like [`print()`], but writes to standard error.
pub(crate) fn eprint(text: &str) {
    let _ = Waiting(io::stderr().lock()).write_all(text.as_bytes());
}

/// Makes a non-blocking writer block.
struct Waiting<W>(W);

impl<W: Write> Write for Waiting<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        loop {
            match self.0.write(bytes) {
                Err(error) if error.kind() == ErrorKind::WouldBlock => thread::sleep(RETRY_INTERVAL),
                result => return result,
            }
        }
    }

    fn flush(&mut self) -> io::Result<()> {
        self.0.flush()
    }
}

#[cfg(test)]
mod tests {
    use std::{io::Read as _, os::unix::net::UnixStream};

    use super::*;

    #[test]
    fn writing_to_a_full_non_blocking_stream_waits_for_its_reader() -> io::Result<()> {
        let (mut writer, mut reader) = UnixStream::pair()?;
        writer.set_nonblocking(true)?;
        let mut filled = 0;
        while let Ok(written) = writer.write(&[0; 4096]) {
            filled += written;
        }
        let text = vec![1; 4 * filled];
        let mut received = Vec::new();
        thread::scope(|scope| {
            scope.spawn(|| reader.read_to_end(&mut received));
            Waiting(writer).write_all(&text)
        })?;
        assert_eq!(received, [vec![0; filled], text].concat());
        Ok(())
    }
}
