//! Terminates TLS, with a certificate that can be reloaded without a restart.

use std::{
    fs, io,
    path::{Path, PathBuf},
    sync::{Arc, PoisonError, RwLock},
};

use tokio::net::TcpStream;
use tokio_rustls::{
    TlsAcceptor,
    rustls::{
        self, ServerConfig,
        crypto::ring,
        pki_types::{CertificateDer, PrivateKeyDer, pem::PemObject as _},
    },
    server::TlsStream,
};

use crate::http_version::HttpVersion;

/// The ALPN protocol names, in order of preference.
const HTTP_2: &[u8] = b"h2";
const HTTP_1: &[u8] = b"http/1.1";

/// A reloadable TLS certificate chain and private key, read from two PEM files.
#[derive(Clone, Debug)]
pub struct Certificate {
    files: Arc<PemFiles>,
    config: Arc<RwLock<Arc<ServerConfig>>>,
}

#[derive(Debug)]
struct PemFiles {
    chain: PathBuf,
    key: PathBuf,
}

/// An error from loading a TLS certificate or its key.
#[derive(Debug, thiserror::Error)]
pub enum TlsError {
    /// A file is unreadable or lacks the expected PEM data.
    #[error("cannot read {what} from {}: {reason}", .file.display())]
    File {
        /// Which input failed: the certificate chain or the key.
        what: &'static str,
        /// The path of the file.
        file: PathBuf,
        /// The read or parse error.
        reason: String,
    },
    /// The certificate and key do not match, or their type is not supported.
    #[error("the certificate and the key cannot be used: {0}")]
    Unusable(#[from] rustls::Error),
}

impl Certificate {
    /// Reads the certificate chain (server certificate first) and the key.
    ///
    /// # Errors
    /// [`TlsError`] identifies the faulty file.
    pub fn read(chain: &Path, key: &Path) -> Result<Certificate, TlsError> {
        let files = PemFiles {
            chain: chain.to_owned(),
            key: key.to_owned(),
        };
        let config = files.load_config()?;
        Ok(Certificate {
            files: Arc::new(files),
            config: Arc::new(RwLock::new(config)),
        })
    }

    /// Reloads the certificate chain and the key from their files, and uses them for new connections.
    ///
    /// # Errors
    /// [`TlsError`] identifies the faulty file. The previous certificate stays in use.
    pub fn reload(&self) -> Result<(), TlsError> {
        let config = self.files.load_config()?;
        *self.config.write().unwrap_or_else(PoisonError::into_inner) = config;
        Ok(())
    }

    /// Performs the TLS handshake. Returns the stream and the negotiated protocol.
    pub(crate) async fn accept(&self, stream: TcpStream) -> io::Result<(TlsStream<TcpStream>, HttpVersion)> {
        let config = self.config.read().unwrap_or_else(PoisonError::into_inner).clone();
        let stream = TlsAcceptor::from(config).accept(stream).await?;
        let protocol = match stream.get_ref().1.alpn_protocol() {
            Some(HTTP_2) => HttpVersion::Http2,
            _ => HttpVersion::Http1,
        };
        Ok((stream, protocol))
    }
}

impl PemFiles {
    #[expect(
        deprecated,
        reason = "`ring` has no post-quantum key exchange, but `aws-lc` would add a large C build for each platform"
    )]
    fn load_config(&self) -> Result<Arc<ServerConfig>, TlsError> {
        let chain = read_pem("the certificate chain", &self.chain, |pem| {
            CertificateDer::pem_slice_iter(pem).collect::<Result<Vec<_>, _>>()
        })?;
        let key = read_pem("the key", &self.key, PrivateKeyDer::from_pem_slice)?;
        let mut config = ServerConfig::builder_with_provider(Arc::new(ring::default_provider()))
            .with_safe_default_protocol_versions()?
            .with_no_client_auth()
            .with_single_cert(chain, key)?;
        config.alpn_protocols = vec![HTTP_2.to_vec(), HTTP_1.to_vec()];
        Ok(Arc::new(config))
    }
}

fn read_pem<T, E: ToString>(
    what: &'static str,
    file: &Path,
    parse: impl FnOnce(&[u8]) -> Result<T, E>,
) -> Result<T, TlsError> {
    fs::read(file)
        .map_err(|error| error.to_string())
        .and_then(|pem| parse(&pem).map_err(|error| error.to_string()))
        .map_err(|reason| TlsError::File {
            what,
            file: file.to_owned(),
            reason,
        })
}
