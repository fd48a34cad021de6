// Checks that the website is served the same way by our own runtime and by wrangler.

import assert from "node:assert/strict";

const TYPES = {
  "/": /^text\/html/,
  "/demo/": /^text\/html/,
  "/docs/questions/": /^text\/html/,
  "/reference/classes/client.Endpoint.html": /^text\/html/,
  "/source/examples/node-bot/bot.ts/": /^text\/html/,
  "/source/docs/certified.svg": /^image\/svg\+xml/,
  "/llms.txt": /^text\/plain/,
  "/docs/questions.md": /^text\/markdown/,
  "/docs/style.css": /^text\/css/,
  "/docs/main.js": /^(text|application)\/javascript/,
  "/docs/search.json": /^application\/json/,
  "/client/conclave_web_client_bg.wasm": /^application\/wasm/,
};

/**
 * Checks the content types, trailing-slash redirects and 404 page of the site at `url`.
 * @param {string} url
 */
export async function assertServesSite(url) {
  for (const [address, type] of Object.entries(TYPES)) {
    const { status, headers } = await fetch(url + address, { method: "HEAD" });
    assert.equal(status, 200, address);
    assert.match(headers.get("content-type") ?? "", type, address);
    assert.equal(headers.get("content-security-policy"), "frame-ancestors 'none'", address);
  }
  for (const folder of ["/reference", "/docs/questions"]) {
    assert.equal((await fetch(`${url}${folder}?a=b`, { method: "HEAD" })).url, `${url}${folder}/?a=b`);
  }
  const doubled = await fetch(`${url}//demo`, { method: "HEAD", redirect: "manual" });
  assert.equal(new URL(doubled.headers.get("location") ?? "", doubled.url).origin, url, "a redirect leaves the site");
  for (const address of ["/no/such/page", "/source/", "/_headers"]) {
    const response = await fetch(url + address);
    assert.equal(response.status, 404, address);
    assert.match(await response.text(), /There is no page here/, address);
  }
}
