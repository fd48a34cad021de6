import assert from "node:assert/strict";
import { test } from "node:test";
import { FILE_BYTES_MAX } from "../../../rules/content/field_validators.ts";
import { addFiles, ATTACHMENTS_MAX, isTextPaste } from "./attachments.ts";

test("addFiles() enforces the draft's limits, and rejected files do not count towards them", () => {
  const attached = Array(ATTACHMENTS_MAX - 1).fill({ size: 1 });
  const [folder, huge, largest, ...rest] = [0, FILE_BYTES_MAX + 1, FILE_BYTES_MAX, 2, 3].map((size) => ({ size }));
  const offered = [folder, huge, largest, ...rest].map((file) => ({ file, isFolder: file === folder }));
  const { files, rejections } = addFiles(attached, offered);
  assert.deepEqual(files, [...attached, largest]);
  assert.deepEqual(Object.fromEntries(rejections), { folder: [folder], "too-large": [huge], "too-many": rest });
});

test("isTextPaste() is true for text with a picture from an office app, but not for copied files", () => {
  const picture = { name: "image.png", type: "image/png" };
  assert.equal(isTextPaste("5 million", []), true);
  assert.equal(isTextPaste("5 million", [picture]), true);
  assert.equal(isTextPaste("", [picture]), false);
  assert.equal(isTextPaste("/home/ann/image.png\n", [picture]), false);
  assert.equal(isTextPaste("offer", [{ name: "offer.pdf", type: "application/pdf" }]), false);
});
