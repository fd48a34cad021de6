// Tests the printout of a deal's record, as a card issuer would get it months later. Set `PRINTOUTS` to a folder to
// keep the PDF files.

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { after, before, test } from "node:test";
import { retireDevice } from "../../target/client-package/dist/app.js";
import { Endpoint, withContext } from "../../target/client-package/dist/node.js";
import { fingerprintOf } from "../../target/client-package/dist/verify.js";
import { assertAccessibleInBothThemes } from "../support/accessibility.mjs";
import { writePastBackend } from "../support/backdated_worker.mjs";
import { setClockBack } from "../support/past_clock.mjs";
import { launch } from "../support/browser.mjs";
import { Deployment, temporaryFolder } from "../support/deployment.mjs";
import { PICTURES } from "../support/pictures.mjs";
import { until } from "../support/until.mjs";
import { loginToken, PROGRAM_KEY, WITH_USERS } from "../support/users.mjs";
import { groupAddress } from "../support/views.mjs";

const AGO_MS = 130 * 86_400_000;
const FORMATS = ["A4", "Letter"];
const USERS = ["hanna@example.org", "omar@example.org"];
const WITNESSES = ["a", "b"].map((end) => `deal-f86dd395494d807c93653f8f-${end}`);

const DEALS = {
  English: {
    dir: "ltr",
    names: ["Hanna Berg", "Omar Haddad"],
    fileNames: ["bike.png", "terms.pdf"],
    item: "Trek FX 3 city bike",
    city: "Utrecht",
    texts: [
      "Hello, is the bike still for sale?",
      "Yes, it is. It was serviced in June, and both tyres are new. Here is a photo.",
      "Are there any scratches on the frame? And would you take 380 euros?",
      "There is a small one under the saddle. I can do 400 with delivery, on these terms.",
      "All right, please send me the offer.",
      "Here is my offer.",
      "I accept.",
      "Thank you. The courier collects it tomorrow, and you should have it by Friday.",
      "The bike has arrived, and it is as you described it.",
    ],
  },
  Hebrew: {
    dir: "rtl",
    names: ["חנה ברג", "עומר חדד"],
    fileNames: ["אופניים.png", "תנאים.pdf"],
    item: "אופני עיר Trek FX 3",
    city: "חיפה",
    texts: [
      "שלום, האופניים עדיין למכירה?",
      "כן. הם עברו טיפול ביוני, ושני הצמיגים חדשים. הנה תמונה.",
      "יש שריטות על השלדה? ותסכים למכור ב-380 אירו?",
      "יש שריטה קטנה מתחת למושב. אפשר 400 כולל משלוח, בתנאים האלה.",
      "בסדר, שלח לי בבקשה את ההצעה.",
      "הנה ההצעה שלי.",
      "אני מסכימה.",
      "תודה. השליח יאסוף אותם מחר, והם יגיעו עד יום שישי.",
      "האופניים הגיעו, והם בדיוק כפי שתיארת.",
    ],
  },
};

const folder = temporaryFolder();
const records = {};
let deployment, browser, key;

const store = (name) => path.join(folder.path, name);
// The backend restarts on another port.
const openWitness = (name) =>
  Endpoint.open({ url: deployment.url, name, credential: PROGRAM_KEY, store: store(name), confirmAddress: true });
const openDevice = async (user, name) =>
  Endpoint.open({ url: deployment.url, credential: await loginToken(user), store: store(name) });

async function restartBackend(worker) {
  await deployment?.stop();
  const variables = { ...WITH_USERS, CONCLAVE_FILES_ENABLED: "true" };
  deployment = await Deployment.start({ shards: 1, state: store("state"), variables, worker });
}

/** Makes a deal between two new devices, and returns what the app keeps of it. */
async function makeDeal(language, witnesses) {
  const { texts, fileNames, item, city } = DEALS[language];
  await using buyer = await openDevice(USERS[0], `buyer-${language}`);
  await using seller = await openDevice(USERS[1], `seller-${language}`);
  const members = [buyer, seller, ...witnesses];
  const address = groupAddress(...members);
  const files = [
    new File([PICTURES.png], fileNames[0], { type: "image/png" }),
    new File(["%PDF"], fileNames[1], { type: "application/pdf" }),
  ];
  const [photo, terms] = await Promise.all(files.map((file) => seller.attach(file)));
  const offer = { offer: "A-1042", item, price: { amount: 400, currency: "EUR" }, deliverTo: city };
  const extras = {
    1: [photo],
    3: [terms],
    5: [{ type: "data", value: offer }],
    6: [{ type: "data", value: { accepts: "A-1042" } }],
  };
  let after = null;
  for (const [index, text] of texts.entries()) {
    const author = members[index % 2];
    const context = { at: author.now(), after, ...(index === 6 && { replyTo: after }) };
    const content = withContext([{ type: "text", text }, ...(extras[index] ?? [])], context);
    ({ hash: after } = await author.send(address, content));
    for (const member of members)
      await until(`${member.name} to have the post`, async () => (await member.history(address)).total > index);
  }
  return { address, files, photo, devices: [buyer.address, seller.address] };
}

before(async () => {
  writePastBackend(store("worker"), AGO_MS);
  await restartBackend(store("worker"));
  const restoreClock = setClockBack(AGO_MS);
  try {
    await using first = await openWitness(WITNESSES[0]);
    await using second = await openWitness(WITNESSES[1]);
    for (const language of Object.keys(DEALS)) records[language] = await makeDeal(language, [first, second]);
  } finally {
    restoreClock();
  }

  await restartBackend();
  for (const [index, user] of USERS.entries()) {
    await using phone = await openDevice(user, `phone-${index}`);
    for (const { devices } of Object.values(records)) await retireDevice(phone, devices[index]);
  }
  await using witness = await openWitness(WITNESSES[0]);
  key = await fingerprintOf(await witness.registryKey());
  for (const record of Object.values(records)) {
    await assert.rejects(witness.download(record.photo.value), /has expired/);
    record.file = new File([await witness.export(record.address)], "deal.jsonl");
  }
  browser = await launch();
});
after(async () => {
  await browser?.close();
  await deployment?.stop();
  folder.remove();
});

/** Shows a record on the verify page. */
async function openVerifyPage({ file, files }) {
  const page = await browser.newPage();
  await page.goto(`${deployment.url}/verify/`);
  const upload = async (one) => ({ name: one.name, mimeType: one.type, buffer: Buffer.from(await one.bytes()) });
  await page.getByTestId("file").setInputFiles(await Promise.all([file, ...files].map(upload)));
  await page.getByTestId("key").fill(key);
  await page.keyboard.press("Enter");
  await page.locator("[data-verdict]:not([data-verdict=key-unchecked]):visible").waitFor();
  return page;
}

/** Shows a record in an app's page, which has no styles of its own and forbids inline ones. */
async function openAppPage({ file, files }, { dir, names }) {
  const page = await browser.newPage({ timezoneId: "Asia/Tokyo" });
  const url = `${deployment.url}/record`;
  const body = `<!doctype html><html lang="en" dir="${dir}"><title>Record</title><meta name="color-scheme" content="light dark"><main><h1>A-1042</h1><div></div></main>`;
  const headers = { "content-security-policy": "style-src 'none'" };
  await page.route(url, (route) => route.fulfill({ body, contentType: "text/html", headers }));
  await page.goto(url);
  const inputs = await Promise.all([file, ...files].map(async (one) => [[...(await one.bytes())], one.name]));
  await page.evaluate(
    async ([inputs, key, names]) => {
      const { checkExport, renderReport } = await import("/client/verify.js");
      const [file, ...files] = inputs.map(([bytes, name]) => new File([Uint8Array.from(bytes)], name));
      await renderReport(document.querySelector("div"), await checkExport(file, { key, files }), {
        names,
        files,
        statements: [{ message: 7, text: "We recorded this as the agreement." }],
        attachmentUrl: ({ sha256 }) => `/files/${sha256}`,
      });
    },
    [inputs, key, Object.fromEntries(USERS.map((user, index) => [`user:${user}`, names[index]]))],
  );
  return page;
}

async function countPages(page, format, name) {
  const pdf = await page.pdf({ format, margin: { top: "15mm", right: "15mm", bottom: "15mm", left: "15mm" } });
  if (name && process.env.PRINTOUTS) fs.writeFileSync(path.join(process.env.PRINTOUTS, `${name}-${format}.pdf`), pdf);
  return pdf.toString("latin1").match(/\/Type \/Page\b/g).length;
}

test("130 days later, a deal prints on one page plus the appendix", async (t) => {
  for (const [language, deal] of Object.entries(DEALS)) {
    for (const [place, open] of Object.entries({ "the verify page": openVerifyPage, "an app": openAppPage })) {
      await t.test(`in ${language}, from ${place}`, async () => {
        const page = await open(records[language], deal);
        assert.equal(await page.getByTestId("verdict").getAttribute("data-verdict"), "open-ended");
        assert.equal(await page.locator("[data-testid=mark], [data-tone=caution]").count(), 0);
        await assertAccessibleInBothThemes(page);
        assert.match(await page.getByTestId("signers").innerText(), /deal-f86.*hanna@example\.org .*on device u-/s);
        await page.emulateMedia({ colorScheme: null });

        for (const format of FORMATS) assert.equal(await countPages(page, format, `${language}, ${place}`), 2, format);
        // The picture returns from the appendix after printing.
        await page.getByTestId("post").locator("canvas").waitFor();
        await page.getByTestId("appendix").evaluate((appendix) => (appendix.style.display = "none"));
        for (const format of FORMATS) assert.equal(await countPages(page, format), 1, format);

        await page.emulateMedia({ media: "print" });
        const text = await page.locator("main").innerText();
        for (const part of [...USERS, ...deal.texts, ...deal.fileNames, deal.item, "How to check this report"])
          assert.ok(text.includes(part), part);
        assert.equal(text.match(/signed no later than/g).length, deal.texts.length);
        for (const name of await page.getByTestId("post").getByTestId("app-name").allInnerTexts())
          assert.match(name, /^Name in the app \(not signed\):/);
        assert.equal(text.match(/UTC/g).length, 1);
        assert.match(text, /Signed but wrote nothing in this file:\s*2 members/);
        assert.doesNotMatch(text, /[{}]|deal-f86|[\da-f]{64}/);
        await page.context().close();
      });
    }
  }
});

test("a printout is the same whether or not the reader has expanded the appendix", async () => {
  const printedText = async (page) => {
    await page.pdf();
    await page.emulateMedia({ media: "print" });
    return (await page.locator("main").innerText()).replace(/.*by this device's clock/, "");
  };
  const untouched = await printedText(await openVerifyPage(records.English));
  assert.match(untouched, /SHA-256 [\da-f]{64}/);
  const page = await openVerifyPage(records.English);
  for (const title of ["What was checked", "For your records"]) await page.getByText(title, { exact: true }).click();
  assert.equal(await printedText(page), untouched);
});
