// Pays a shop until its input ends, with a line for each payment. It then checks that the shop's balance, its
// pages and its stream have each payment once.
import assert from "node:assert/strict";
import createClient from "openapi-fetch";
import type {components, paths} from "./api.d.ts";
import {follow, once} from "./sheaf.js";

const baseUrl = process.argv[2];
const client = createClient<paths>({baseUrl, fetch: once});
const shop = {path: {id: "shop"}};

let goesOn = true;
process.stdin.on("end", () => goesOn = false).resume();

const streamed: string[] = [];
const following = new AbortController();
const stream = follow(`${baseUrl}/accounts/shop/live`, {
  message: (entry: components["schemas"]["Entry"]) => streamed.push(entry.Memo),
  gap: () => assert.fail("the stream has a gap"),
}, {signal: following.signal});

const paid: string[] = [];
async function pay(id: string) {
  for (let n = 1; goesOn; n++) {
    const Memo = `${id}-${n}`;
    const {data, error} = await client.POST("/accounts/{id}/transfers", {
      params: {path: {id}}, body: {To: "shop", Cents: 1, Memo},
    });
    assert.equal(data, -n, JSON.stringify(error));
    paid.push(Memo);
    console.log(Memo);
  }
}
await Promise.all([...Array(16).keys()].map(n => pay(`payer${n}`)));

const refused = await client.POST("/accounts/{id}/transfers", {params: shop, body: {To: "payer0"}});
assert.equal(refused.error?.reason, "no_payment");

const account = await client.GET("/accounts/{id}", {params: shop});
assert.equal(account.data?.Cents, paid.length);

const listed: string[] = [];
for (let after: string | undefined = ""; after !== undefined;) {
  const query: {after: string, limit: number} = {after, limit: 255};
  const {data} = await client.GET("/accounts/{id}/statement", {params: {...shop, query}});
  listed.push(...data!.rows!.map(entry => entry.Memo));
  after = data!.next;
}
assert.deepEqual([...listed].sort(), paid.sort());

while (streamed.length < listed.length) await new Promise(resolve => setTimeout(resolve, 100));
following.abort();
await stream;
assert.deepEqual(streamed, listed);
