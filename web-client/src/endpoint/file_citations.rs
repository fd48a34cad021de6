//! Records which files each certified post cites, in the commit that certifies it. A page fetches those files
//! even if a service worker certified the post, and deletes one only when no conversation cites it any more.
//! `ts/files/citations.ts` reads and deletes the rows, and describes their format.

use conclave_conversation::address::agent_address;
use conclave_conversation::engine::{Effect, EngineStep, PostStage};
use conclave_conversation::store::Key;
use conclave_conversation::values::{Content, ContentPart, PostIntent};
use serde_json::json;

use super::driver::Driver;

const BY_POST: &str = "files-by-post";
const BY_DIGEST: &str = "files-by-digest";

/// Returns the digest and the declared size of each part that claims to be a file.
fn cited_files(content: &Content) -> Vec<(String, u64)> {
    // The content is canonical JSON, so a post without files need not be parsed.
    if !content.as_str().contains(r#""conclave":"file""#) {
        return Vec::new();
    }
    let cited = |part| match part {
        ContentPart::Data { value } if value["conclave"] == "file" => {
            let is_digest =
                |text: &&str| text.len() == 64 && text.bytes().all(|byte| byte.is_ascii_hexdigit());
            let digest = value["digest"].as_str().filter(is_digest)?;
            Some((digest.to_owned(), value["size"].as_u64()?))
        }
        _ => None,
    };
    content.parts().into_iter().filter_map(cited).collect()
}

impl Driver {
    /// Returns the local rows that record the files of the posts that `step` certifies.
    pub(super) fn build_citation_rows(&self, step: &EngineStep) -> Vec<(Key, Vec<u8>)> {
        let rows = step.effects.iter().filter_map(|effect| match effect {
            Effect::PostChanged(post) if post.stage == PostStage::Certified => {
                self.citation_rows(&post.intent)
            }
            _ => None,
        });
        rows.flatten().collect()
    }

    fn citation_rows(&self, post: &PostIntent) -> Option<Vec<(Key, Vec<u8>)>> {
        let files = cited_files(&post.content);
        if files.is_empty() {
            return None;
        }
        let (address, membership) = self.address_and_members(&post.conversation_id)?;
        let author = agent_address(membership.card(&post.author_agent_id)?.agent_name());
        let id = post.conversation_id.to_string();
        let mut rows = vec![(
            Key::new([BY_POST, &address, &author, &post.hash().to_string()]),
            json!({ "version": 1, "conversationId": id, "files": files })
                .to_string()
                .into_bytes(),
        )];
        let by_digest = |(digest, _): &(String, u64)| (Key::new([BY_DIGEST, digest, &id]), b"1".to_vec());
        rows.extend(files.iter().map(by_digest));
        Some(rows)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_file_part_with_a_digest_and_a_size_is_cited() {
        let digest = "0f".repeat(32);
        let values = [
            json!({ "conclave": "file", "digest": digest, "size": 7 }),
            json!({ "conclave": "context", "digest": digest, "size": 1 }),
            json!({ "conclave": "file", "digest": "0f", "size": 2 }),
            json!({ "conclave": "file", "digest": "\0".repeat(64), "size": 3 }),
            json!({ "conclave": "file", "digest": digest, "size": -4 }),
            json!([{ "conclave": "file", "digest": digest, "size": 5 }]),
        ];
        let content = Content::new(values.map(|value| ContentPart::Data { value }).to_vec()).unwrap();
        assert_eq!(cited_files(&content), [(digest, 7)]);
    }
}
