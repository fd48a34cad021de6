//! Test vectors from an independent program with its own sorted JSON printer and SHA-256. They cover two members with
//! fixed test cards: a GENESIS, a re-anchor at it, and a POST under the new anchor.

pub(crate) const CARD_A: &str = r#"{"payload":"eyJhZ2VudElkIjoiYWd0X0FRRUJBUUVCQVFFQkFRRUJBUUVCQVEiLCJhZ2VudE5hbWUiOiJhbGljZS1hZ2VudCIsImlzc3VlZEF0IjoiMjAyNi0xMC0yMVQxMjowMDowMFoiLCJraW5kIjoiYWdlbnRDYXJkIiwicHJpbmNpcGFsSWQiOiJwcm5fRVJFUkVSRVJFUkVSRVJFUkVSRVJFUSIsInB1YmxpY0tleSI6eyJjcnYiOiJFZDI1NTE5Iiwia3R5IjoiT0tQIiwieCI6IlBVQVh3LWhEaVZxU3R3cW5UUnQtdkp5WUxNOHV4SmFNd00xVjhTcjBaZ3cifSwic2hhcm5lc3NWZXJzaW9uIjoiMjAyNi4xMDIxLjMifQ","signatures":[{"protected":"eyJhbGciOiJFZDI1NTE5Iiwia2lkIjoidXJuOmlldGY6cGFyYW1zOm9hdXRoOmp3ay10aHVtYnByaW50OnNoYS0yNTY6a1ByS19xbXhWV2FZVkE5d3dCRjZJdW8zdlZ6ejdUeEhDVHdYQnlnclM0ayIsInR5cCI6ImFwcGxpY2F0aW9uL3ZuZC5zaGFybmVzcy5hZ2VudC1jYXJkK2p3cyJ9","signature":"jshxU9tQh4kgbJpDeJwMWBqjSUb7PaL9uZLElVqR1P2SkUINIuBV_ggmAtMixiWj2RzEXOJDxhIhhLdBXiMXBA"}]}"#;

pub(crate) const CARD_B: &str = r#"{"payload":"eyJhZ2VudElkIjoiYWd0X0FnSUNBZ0lDQWdJQ0FnSUNBZ0lDQWciLCJhZ2VudE5hbWUiOiJib2ItYWdlbnQiLCJpc3N1ZWRBdCI6IjIwMjYtMTAtMjFUMTI6MDA6MDBaIiwia2luZCI6ImFnZW50Q2FyZCIsInByaW5jaXBhbElkIjoicHJuX0lpSWlJaUlpSWlJaUlpSWlJaUlpSWciLCJwdWJsaWNLZXkiOnsiY3J2IjoiRWQyNTUxOSIsImt0eSI6Ik9LUCIsIngiOiJfRkhOam1JWW9hT05wSDdRQWpEd1dBZ1c3Uk82TXdPc1hldVJGVWlRZ0NVIn0sInNoYXJuZXNzVmVyc2lvbiI6IjIwMjYuMTAyMS4zIn0","signatures":[{"protected":"eyJhbGciOiJFZDI1NTE5Iiwia2lkIjoidXJuOmlldGY6cGFyYW1zOm9hdXRoOmp3ay10aHVtYnByaW50OnNoYS0yNTY6a1ByS19xbXhWV2FZVkE5d3dCRjZJdW8zdlZ6ejdUeEhDVHdYQnlnclM0ayIsInR5cCI6ImFwcGxpY2F0aW9uL3ZuZC5zaGFybmVzcy5hZ2VudC1jYXJkK2p3cyJ9","signature":"tIBpjR0MDhNu0TJgzvhyFUBUREynD_sLIK4F0gw6BnfN9TeFoK8pMkyFVpS3tAT_QKh1rnmwDZYa0CqFowp2CA"}]}"#;

pub(crate) const IDENTITY: &str = r#"{"kind":"conversation_identity","memberAgentIds":["agt_AQEBAQEBAQEBAQEBAQEBAQ","agt_AgICAgICAgICAgICAgICAg"]}"#;

pub(crate) const CONVERSATION_ID: &str = r#"cnv_ayAzGhXxiqHL-jpjK2ibrpFBPDJJsYgigy_yX3ZT_uw"#;

pub(crate) const MEMBERSHIP_HASH: &str = r#"mbr_2YWvttIXFjWQbaOVntYI60xWYmRecs4Pvk5zWefmTr0"#;

pub(crate) const INTENT: &str = r#"{"authorAgentId":"agt_AQEBAQEBAQEBAQEBAQEBAQ","content":[{"text":"héllo \"€\"\n","type":"text"},{"type":"data","value":{"a":1e+21,"é":[1,-1.5,null,true]}}],"conversationId":"cnv_ayAzGhXxiqHL-jpjK2ibrpFBPDJJsYgigy_yX3ZT_uw","kind":"post_intent","membershipHash":"mbr_2YWvttIXFjWQbaOVntYI60xWYmRecs4Pvk5zWefmTr0","postId":"pst_CwsLCwsLCwsLCwsLCwsLCwsLCwsLCwsLCwsLCwsLCws","sharnessVersion":"2026.1021.3"}"#;

pub(crate) const INTENT_HASH: &str = r#"pit_VWLpnDskWhTK_I6eAdZIggn7580wUTi9NjvMi4T4BjY"#;

pub(crate) const GENESIS_ANCHOR: &str = r#"{"conversationId":"cnv_ayAzGhXxiqHL-jpjK2ibrpFBPDJJsYgigy_yX3ZT_uw","kind":"genesis_anchor_body","membershipHash":"mbr_2YWvttIXFjWQbaOVntYI60xWYmRecs4Pvk5zWefmTr0","routerInstanceId":"rti_CgoKCgoKCgoKCgoKCgoKCg","sharnessVersion":"2026.1021.3"}"#;

pub(crate) const GENESIS_ANCHOR_HASH: &str = r#"anc_hSgsslAbose3rPfhZPneO9dvkS03s00z_EkmrPJoxHs"#;

pub(crate) const GENESIS_ACTION_HASH: &str = r#"ach_aWW472BIAtrroRdxAP27diKxPhNXMPADrLWu0hH-3tw"#;

pub(crate) const GENESIS_RECORD_HASH: &str = r#"rch_rY9MdnHoL9Lj_9AV_DG0iHpyZ53GR49WpaiP-Bt8V2s"#;

pub(crate) const REANCHOR: &str = r#"{"conversationId":"cnv_ayAzGhXxiqHL-jpjK2ibrpFBPDJJsYgigy_yX3ZT_uw","kind":"reanchor_body","membershipHash":"mbr_2YWvttIXFjWQbaOVntYI60xWYmRecs4Pvk5zWefmTr0","previousAnchorHash":"anc_hSgsslAbose3rPfhZPneO9dvkS03s00z_EkmrPJoxHs","routerInstanceId":"rti_DAwMDAwMDAwMDAwMDAwMDA","selectedRecordHash":"rch_rY9MdnHoL9Lj_9AV_DG0iHpyZ53GR49WpaiP-Bt8V2s","sharnessVersion":"2026.1021.3"}"#;

pub(crate) const REANCHOR_HASH: &str = r#"anc_v-iRHdGQANqwIPZBNrKXekA1r3eRMmg8PKq5-s0_6A8"#;

pub(crate) const POST_ACTION: &str = r#"{"anchorHash":"anc_v-iRHdGQANqwIPZBNrKXekA1r3eRMmg8PKq5-s0_6A8","conversationId":"cnv_ayAzGhXxiqHL-jpjK2ibrpFBPDJJsYgigy_yX3ZT_uw","kind":"POST","membershipHash":"mbr_2YWvttIXFjWQbaOVntYI60xWYmRecs4Pvk5zWefmTr0","postIntent":{"authorAgentId":"agt_AQEBAQEBAQEBAQEBAQEBAQ","content":[{"text":"héllo \"€\"\n","type":"text"},{"type":"data","value":{"a":1e+21,"é":[1,-1.5,null,true]}}],"conversationId":"cnv_ayAzGhXxiqHL-jpjK2ibrpFBPDJJsYgigy_yX3ZT_uw","kind":"post_intent","membershipHash":"mbr_2YWvttIXFjWQbaOVntYI60xWYmRecs4Pvk5zWefmTr0","postId":"pst_CwsLCwsLCwsLCwsLCwsLCwsLCwsLCwsLCwsLCwsLCws","sharnessVersion":"2026.1021.3"},"postIntentHash":"pit_VWLpnDskWhTK_I6eAdZIggn7580wUTi9NjvMi4T4BjY","previousRecordHash":"rch_rY9MdnHoL9Lj_9AV_DG0iHpyZ53GR49WpaiP-Bt8V2s","sharnessVersion":"2026.1021.3"}"#;

pub(crate) const POST_ACTION_HASH: &str = r#"ach_x8jWMLuY9gCULjLc-MILrYuEjB8ZiRADB0aUyyTwwU4"#;

pub(crate) const POST_RECORD_HASH: &str = r#"rch_uVZWqN_Tj5P732QLEfcsjp1oQbbSUaQmXfyYgydwiTE"#;

pub(crate) const ACTION_STATEMENT: &str = r#"{"actionHash":"ach_aWW472BIAtrroRdxAP27diKxPhNXMPADrLWu0hH-3tw","kind":"action_signature","sharnessVersion":"2026.1021.3","signerAgentId":"agt_AQEBAQEBAQEBAQEBAQEBAQ"}"#;

pub(crate) const ACTION_MESSAGE_ID: &str = r#"msg_5RuRlWPtnKKV7mgG4_coLQ"#;

pub(crate) const DURABILITY_STATEMENT: &str = r#"{"conversationId":"cnv_ayAzGhXxiqHL-jpjK2ibrpFBPDJJsYgigy_yX3ZT_uw","kind":"durability_vote","membershipHash":"mbr_2YWvttIXFjWQbaOVntYI60xWYmRecs4Pvk5zWefmTr0","recordHash":"rch_rY9MdnHoL9Lj_9AV_DG0iHpyZ53GR49WpaiP-Bt8V2s","sharnessVersion":"2026.1021.3","signerAgentId":"agt_AgICAgICAgICAgICAgICAg"}"#;

pub(crate) const DURABILITY_MESSAGE_ID: &str = r#"msg_SZXZIoILlm3dLRO4JVrPLg"#;

pub(crate) const REANCHOR_STATEMENT: &str = r#"{"anchorHash":"anc_v-iRHdGQANqwIPZBNrKXekA1r3eRMmg8PKq5-s0_6A8","kind":"reanchor_vote","reanchor":{"conversationId":"cnv_ayAzGhXxiqHL-jpjK2ibrpFBPDJJsYgigy_yX3ZT_uw","kind":"reanchor_body","membershipHash":"mbr_2YWvttIXFjWQbaOVntYI60xWYmRecs4Pvk5zWefmTr0","previousAnchorHash":"anc_hSgsslAbose3rPfhZPneO9dvkS03s00z_EkmrPJoxHs","routerInstanceId":"rti_DAwMDAwMDAwMDAwMDAwMDA","selectedRecordHash":"rch_rY9MdnHoL9Lj_9AV_DG0iHpyZ53GR49WpaiP-Bt8V2s","sharnessVersion":"2026.1021.3"},"sharnessVersion":"2026.1021.3","signerAgentId":"agt_AQEBAQEBAQEBAQEBAQEBAQ"}"#;

pub(crate) const REANCHOR_MESSAGE_ID: &str = r#"msg_ooRi3rgd5xMIaC4k2oHqLA"#;

pub(crate) const ATTESTATION_STATEMENT: &str = r#"{"hasMore":false,"itemHash":null,"itemKind":"incomplete","kind":"catch_up_attestation","request":{"conversationId":"cnv_ayAzGhXxiqHL-jpjK2ibrpFBPDJJsYgigy_yX3ZT_uw","kind":"catch_up_request","knownAnchorHash":null,"knownRecordHash":null,"membershipHash":"mbr_2YWvttIXFjWQbaOVntYI60xWYmRecs4Pvk5zWefmTr0","requesterAgentId":"agt_AgICAgICAgICAgICAgICAg","sharnessVersion":"2026.1021.3"},"sharnessVersion":"2026.1021.3","signerAgentId":"agt_AQEBAQEBAQEBAQEBAQEBAQ"}"#;

pub(crate) const ATTESTATION_MESSAGE_ID: &str = r#"msg_vvKasDPtb7OUZj01NZjpZQ"#;
