//! Checks that after faults stop, activity ends and every honest post is certified at every honest member.

use crate::conversation::history::{History, abbreviate};

pub(super) fn check(history: &History) -> Vec<String> {
    let mut found = Vec::new();
    if !history.end.is_at_rest {
        found.push("nothing comes to rest".to_owned());
    }
    for (conversation, reasons) in &history.end.unfinished {
        found.push(format!("{}: {}", abbreviate(conversation), reasons.join("; ")));
    }
    found
}
