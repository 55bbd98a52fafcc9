// What the wallet and the back office share.

import {once} from "./sheaf.js";

export const $ = id => document.getElementById(id);
export const user = new URLSearchParams(location.search).get("user") ?? "ann";
const headers = {"Authorization": "Bearer " + user, "Content-Type": "application/json"};

export const money = cents => (cents / 100).toFixed(2);
export const say = text => $("notice").textContent = text;

// request retries with one idempotency key, so a click counts once even if the server restarts.
export async function request(method, path, body) {
  const response = await once(path, {method, headers, body: JSON.stringify(body)});
  if (!response.ok) throw new Error((await response.json().catch(() => ({}))).detail ?? response.statusText);
  return response;
}

// row appends its cells as text or as elements, and never as HTML.
export function row(...cells) {
  const tr = document.createElement("tr");
  for (const cell of cells) tr.insertCell().append(cell);
  return tr;
}
