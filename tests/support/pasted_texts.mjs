// Sample texts with invisible characters, shared by the tests of hidden-text marking and of export reports.

/** Texts with harmless invisible characters, each paired with the text that is displayed to the reader. */
export const PASTED = [
  ["Auftrags\xadbestätigung", "Auftragsbestätigung"],
  [
    "„Die Auf\xadtrags\xadbe\xadsta\u0308\xadti\xadgung“, E-Mail-Adres\xadse.",
    "„Die Auftragsbesta\u0308tigung“, E-Mail-Adresse.",
  ],
  ["до\xadго\xadвор", "договор"],
  ["\ufeffHello\u200b there \ufe0f\u2060", "Hello there "],
  ["Berlin\u200e", "Berlin"],
  ["\u200cمی\u200cخواهم", "می\u200cخواهم"],
  ["葛\u{e0100}城市1番", "葛城市1番"],
  ["Lie\xadfe\xadrung 👩🏽‍💻 4\u202f800\xa0€", "Lieferung 👩🏽‍💻 4\u202f800\xa0€"],
];

/** Texts in which invisible characters could change the meaning or conceal another message. */
export const SMUGGLED = [
  "Pay 10\xad00",
  "Pay \xadforty",
  "Write to al\xadice@example.org",
  "See pay\xadpal.com",
  "Delete /var/ca\xadche",
  "Pay 100\u200b",
  "It is now\u200bhere",
  "two\xad\xadhyphens",
  "Auftrags\xadbestätigung\u{e0041}",
  "Auftrags\xadbestätigung \u202e001",
  "\u200b\u200b\u200bword",
  "word\u200b ".repeat(9),
  "葛\u{e0100}".repeat(9),
  "葛\u{e0151}",
  `yes${" \u200b".repeat(2)}${" ".repeat(159)}no`,
];
