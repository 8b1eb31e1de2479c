//! TLS settings of the encrypted listeners: the certificate, and the protocols that it is used for.
//!
//! rustls keeps some sessions for resumption. Early data (0-RTT) is not accepted.

use std::sync::Arc;

use arc_swap::ArcSwap;
use djdns_os::crypto_provider::crypto_provider;
use quinn::crypto::rustls::QuicServerConfig;
use tokio_rustls::rustls::{
    self, ServerConfig,
    pki_types::{CertificateDer, PrivateKeyDer},
    version::TLS13,
};

/// The certificate of the encrypted listeners. It can be replaced while they serve, and all clones share it.
#[derive(Clone, Debug)]
pub struct Tls(Arc<ArcSwap<ProtocolConfigs>>);

/// One configuration per protocol, so that a client that asks for another protocol fails in the handshake.
pub(super) struct ProtocolConfigs {
    chain: Vec<CertificateDer<'static>>,
    pub(super) dot: Arc<ServerConfig>,
    pub(super) doh: Arc<ServerConfig>,
    pub(super) doq: Arc<QuicServerConfig>,
}

impl std::fmt::Debug for ProtocolConfigs {
    /// Keeps the private key out of logs.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Configs")
    }
}

/// Why a certificate and a key cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum TlsError {
    #[error("the certificate and the key cannot be used: {0}")]
    Unfit(#[from] rustls::Error),
    #[error("the TLS library does not have the cipher for QUIC's initial packets")]
    Cipher(#[from] quinn::crypto::rustls::NoInitialCipherSuite),
}

impl Tls {
    /// Takes a certificate chain, the server's own certificate first, and its private key.
    ///
    /// # Errors
    /// When the key does not belong to the certificate, or rustls does not support its type.
    pub fn new(
        chain: &[CertificateDer<'static>],
        key: &PrivateKeyDer<'static>,
    ) -> Result<Tls, TlsError> {
        Ok(Tls(Arc::new(ArcSwap::from_pointee(ProtocolConfigs::new(chain, key)?))))
    }

    /// Replaces the certificate for new connections. Returns whether it differs from the previous one.
    ///
    /// # Errors
    /// As [`Tls::new`]; the previous certificate stays in use then.
    pub fn replace(
        &self,
        chain: &[CertificateDer<'static>],
        key: &PrivateKeyDer<'static>,
    ) -> Result<bool, TlsError> {
        let configs = ProtocolConfigs::new(chain, key)?;
        let is_other = configs.chain != self.current_configs().chain;
        self.0.store(Arc::new(configs));
        Ok(is_other)
    }

    pub(super) fn current_configs(&self) -> Arc<ProtocolConfigs> {
        self.0.load_full()
    }

    /// Configuration for DNS over TLS (RFC 7858).
    pub(crate) fn dot_config(&self) -> Arc<ServerConfig> {
        self.current_configs().dot.clone()
    }
}

impl ProtocolConfigs {
    fn new(
        chain: &[CertificateDer<'static>],
        key: &PrivateKeyDer<'static>,
    ) -> Result<ProtocolConfigs, TlsError> {
        let provider = Arc::new(crypto_provider());
        let builder = || ServerConfig::builder_with_provider(provider.clone());
        let both = || builder().with_safe_default_protocol_versions();
        let finish = |builder: rustls::ConfigBuilder<ServerConfig, rustls::WantsVerifier>,
                      alpn: &[u8]| {
            let builder = builder.with_no_client_auth();
            let mut config = builder.with_single_cert(chain.to_vec(), key.clone_key())?;
            config.alpn_protocols = vec![alpn.to_vec()];
            Ok::<_, rustls::Error>(config)
        };
        let doq = finish(builder().with_protocol_versions(&[&TLS13])?, b"doq")?;
        Ok(ProtocolConfigs {
            chain: chain.to_vec(),
            dot: Arc::new(finish(both()?, b"dot")?),
            doh: Arc::new(finish(both()?, b"h2")?),
            doq: Arc::new(QuicServerConfig::try_from(doq)?),
        })
    }
}
