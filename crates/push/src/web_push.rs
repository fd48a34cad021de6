//! The push channel for browsers: Web Push (RFC 8030), its encryption (RFC 8291) and its VAPID tokens (RFC
//! 8292).
//!
//! Every push to a recipient has the same plaintext, a declarative notification that does not identify a
//! topic.

use aes_gcm::{Aes128Gcm, KeyInit as _, aead::Aead as _};
use bytes::Bytes;
use conclave_crypto::{Randomness, base64url, randomness::random_array};
use conclave_grpc_web::Status;
use conclave_proto::conclave::push::v1::RegisterRequest;
use conclave_url::HttpUrl;
use hkdf::Hkdf;
use p256::{
    PublicKey,
    ecdsa::{Signature, SigningKey, signature::Signer as _},
    elliptic_curve::point::AffineCoordinates as _,
};
use serde_json::json;
use sha2::Sha256;

use crate::{
    PushSettings,
    settings::PushDestination,
    target::{PushChannel, PushRequest},
};

/// The length of an uncompressed P-256 point.
const PUBLIC_KEY_BYTES: usize = 65;
const AUTH_BYTES: usize = 16;
const TITLE_BYTES_MAX: usize = 256;
/// The encryption record size. Every push service accepts a body that consists of one record of this size
/// (RFC 8291, section 4).
const RECORD_BYTES: u32 = 4_096;
const PLAINTEXT_BYTES_MAX: usize = 3_993;
/// How long the push service keeps a push for a browser that is not running, in seconds. This is the maximum
/// that Google allows.
const TTL_SECONDS: u32 = 28 * 86_400;
/// How long a VAPID token is valid, in seconds. RFC 8292 allows up to a day.
const TOKEN_SECONDS: u64 = 12 * 3_600;
/// How long a VAPID token is reused, in seconds.
const TOKEN_REUSE_SECONDS: u64 = 3_600;

/// A browser's Web Push subscription, and the fixed notification that is sent to it.
#[derive(Clone, PartialEq, prost::Message)]
pub struct WebPush {
    #[prost(string, tag = "1")]
    endpoint: String,
    #[prost(bytes = "bytes", tag = "2")]
    p256dh: Bytes,
    #[prost(bytes = "bytes", tag = "3")]
    auth: Bytes,
    #[prost(string, tag = "4")]
    plaintext: String,
    /// The origin of the app.
    #[prost(string, tag = "5")]
    site: String,
}

impl WebPush {
    pub(crate) fn parse(request: RegisterRequest, settings: &PushSettings) -> Result<Self, Status> {
        let invalid = |text: String| Status::invalid_argument(text);
        check_enabled(settings)?;
        settings
            .resolve_destination(PushChannel::WebPush, &request.endpoint)
            .map_err(|error| invalid(format!("endpoint {error}")))?;
        if request.p256dh.len() != PUBLIC_KEY_BYTES || PublicKey::from_sec1_bytes(&request.p256dh).is_err() {
            return Err(invalid("p256dh is not an uncompressed P-256 point".to_owned()));
        }
        if request.auth.len() != AUTH_BYTES {
            return Err(invalid(format!("auth must be {AUTH_BYTES} bytes")));
        }
        if !(1..=TITLE_BYTES_MAX).contains(&request.title.len()) {
            return Err(invalid(format!("title must be 1 to {TITLE_BYTES_MAX} bytes")));
        }
        let navigate =
            HttpUrl::parse(&request.navigate).map_err(|error| invalid(format!("navigate {error}")))?;
        let notification = json!({ "title": request.title, "navigate": request.navigate });
        let plaintext =
            json!({ "web_push": 8030, "mutable": true, "notification": notification }).to_string();
        if plaintext.len() > PLAINTEXT_BYTES_MAX {
            return Err(invalid(
                "title and navigate together exceed the size limit of a push message".to_owned(),
            ));
        }
        Ok(Self {
            endpoint: request.endpoint,
            p256dh: request.p256dh,
            auth: request.auth,
            plaintext,
            site: navigate.origin().to_string(),
        })
    }

    pub(crate) fn endpoint(&self) -> &str {
        &self.endpoint
    }

    /// Returns the JSON claims of the VAPID token. They stay the same for an hour across all browsers that
    /// share a push service and an app.
    pub(crate) fn vapid_claims(&self, route: &PushDestination, contact: Option<&str>, now_ms: u64) -> String {
        let claims = json!({
            "aud": route.origin.to_string(),
            "exp": now_ms / 1_000 / TOKEN_REUSE_SECONDS * TOKEN_REUSE_SECONDS + TOKEN_SECONDS,
            "sub": contact.unwrap_or(&self.site),
        });
        claims.to_string()
    }

    /// Builds the encrypted request for one delivery attempt. Returns `None` if the browser's stored key is
    /// corrupt.
    ///
    /// The request must not have a `Topic` header, which makes a push collapsible: after a burst of 20, FCM
    /// delivers only one collapsible message every three minutes (Firebase, "FCM Throttling and Quotas").
    pub(crate) fn build_request(
        &self,
        route: &PushDestination,
        token: String,
        randomness: &mut dyn Randomness,
    ) -> Option<PushRequest> {
        Some(PushRequest {
            url: self.endpoint.clone(),
            headers: vec![
                ("authorization", token),
                ("content-encoding", "aes128gcm".to_owned()),
                ("content-type", "application/octet-stream".to_owned()),
                ("ttl", TTL_SECONDS.to_string()),
                // At any lower urgency, a service may wait in order to save the device's battery.
                ("urgency", "high".to_owned()),
            ],
            body: self.encrypt(&new_key(randomness), random_array(randomness))?,
            is_local: route.is_local,
        })
    }

    /// Encrypts the notification as specified in RFC 8291, section 3.4. The ephemeral key `own` and `salt`
    /// must never be reused.
    fn encrypt(&self, own: &SigningKey, salt: [u8; 16]) -> Option<Vec<u8>> {
        let theirs = PublicKey::from_sec1_bytes(&self.p256dh).ok()?;
        let shared = (theirs.to_projective() * **own.as_nonzero_scalar())
            .to_affine()
            .x();
        let own_public = public_key(own);
        let info = [&b"WebPush: info\0"[..], &self.p256dh, &own_public].concat();
        let secret: [u8; 32] = derive_hkdf(&self.auth, &shared, &info)?;
        let key: [u8; 16] = derive_hkdf(&salt, &secret, b"Content-Encoding: aes128gcm\0")?;
        let nonce: [u8; 12] = derive_hkdf(&salt, &secret, b"Content-Encoding: nonce\0")?;
        // The delimiter byte 2 marks the final record.
        let record = [self.plaintext.as_bytes(), &[2]].concat();
        let ciphertext = Aes128Gcm::new(&key.into())
            .encrypt(&nonce.into(), &record[..])
            .ok()?;
        let size = RECORD_BYTES.to_be_bytes();
        let key_length = [PUBLIC_KEY_BYTES as u8];
        Some([&salt[..], &size, &key_length, &own_public, &ciphertext].concat())
    }
}

pub(crate) fn check_enabled(settings: &PushSettings) -> Result<(), Status> {
    match settings.is_channel_enabled(PushChannel::WebPush) {
        true => Ok(()),
        false => Err(Status::failed_precondition(
            "this deployment's operator has turned Web Push off",
        )),
    }
}

pub(crate) fn new_key(randomness: &mut dyn Randomness) -> SigningKey {
    loop {
        // About one random value in four billion is not below the group order and has to be redrawn.
        if let Ok(key) = SigningKey::from_slice(&random_array::<32>(randomness)) {
            return key;
        }
    }
}

pub(crate) fn public_key(key: &SigningKey) -> Vec<u8> {
    key.verifying_key().to_sec1_point(false).as_bytes().to_vec()
}

fn derive_hkdf<const N: usize>(salt: &[u8], secret: &[u8], info: &[u8]) -> Option<[u8; N]> {
    let mut output = [0; N];
    Hkdf::<Sha256>::new(Some(salt), secret)
        .expand(info, &mut output)
        .ok()?;
    Some(output)
}

/// Signs `claims` and returns the value of the VAPID `authorization` header (RFC 8292, section 3).
pub(crate) fn vapid_authorization(vapid: &SigningKey, claims: &str) -> String {
    let signed = [r#"{"typ":"JWT","alg":"ES256"}"#, claims]
        .map(|part| base64url::encode(part.as_bytes()))
        .join(".");
    let signature: Signature = vapid.sign(signed.as_bytes());
    format!(
        "vapid t={signed}.{}, k={}",
        base64url::encode(&signature.to_bytes()),
        base64url::encode(&public_key(vapid))
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    fn bytes<const N: usize>(text: &str) -> [u8; N] {
        base64url::decode_array(text).expect("base64url")
    }

    #[test]
    fn encryption_matches_the_rfc_8291_example() {
        let p256dh =
            "BCVxsr7N_eNgVRqvHtD0zTZsEc6-VV-JvLexhqUzORcxaOzi6-AYWXvTBHm4bjyPjs7Vd8pZGH6SRpkNtoIAiw4";
        let browser = WebPush {
            p256dh: bytes::<65>(p256dh).to_vec().into(),
            auth: bytes::<16>("BTBZMqHH6r4Tts7J_aSIgg").to_vec().into(),
            plaintext: "When I grow up, I want to be a watermelon".to_owned(),
            ..WebPush::default()
        };
        let own = SigningKey::from_slice(&bytes::<32>("yfWPiYE-n46HLnH0KqZOF1fJJU3MYrct3AELtAQ-oRw"));
        let body = browser.encrypt(&own.expect("a key"), bytes("DGv6ra1nlYgDCS1FRnbzlw"));
        assert_eq!(
            base64url::encode(&body.expect("a body")),
            "DGv6ra1nlYgDCS1FRnbzlwAAEABBBP4z9KsN6nGRTbVYI_c7VJSPQTBtkgcy27mlmlMoZIIgDll6e3vCYLocInmYWAmS6TlzAC8wEqKK6PBru3jl7A_\
             yl95bQpu6cVPTpK4Mqgkf1CXztLVBSt2Ks3oZwbuwXPXLWyouBWLVWGNWQexSgSxsj_Qulcy4a-fN"
        );
    }
}
