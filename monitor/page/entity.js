// The page of one entity. The server words its sentences, so that sheaf why says the same.

import { buttons } from "./actions.js";
import { span, whole } from "./charts.js";
import { asSentence, element, keyed, visible } from "./dom.js";
import { historyList } from "./history.js";

const tones = {
  stuck: "grave", failed: "grave", abandoned: "grave", undoing: "mild", undone: "mild",
  running: "busy", waiting: "busy", done: "good",
};
export const statusPill = (status) => element("span", `pill ${tones[status] ?? ""}`, status);

export function link(hash, text) {
  const a = element("a", "", text);
  a.href = `#${hash}`;
  return keyed(hash, a);
}

export const keyLink = (key) => link(encodeURIComponent(key).replaceAll("%2F", "/"), key);

const isKey = (name, kinds) => kinds.some((kind) => name.replace(/^"/, "").startsWith(`${kind}/`));
export const sender = (name, kinds) => (isKey(name, kinds) ? keyLink(name) : element("bdi", "", name));

// withLinks returns the parts of a text in which each quoted key is a link.
export const withLinks = (text, kinds = []) =>
  visible(text).split(/("(?:[^"\\]|\\.)*")/).map((part, i) => (i % 2 && isKey(part, kinds) ? keyLink(part) : part));

const card = (id, title, width, ...children) =>
  keyed(id, Object.assign(element("section", `card ${width}`, element("h2", "", title), ...children), { id }));
const error = (text) => (text ? element("p", "error", text) : null);
const quiet = (...parts) => (parts[0] ? element("p", "quiet", ...parts) : null);

const json = (value) => Object.assign(element("pre", "json", visible(JSON.stringify(value, null, 2))), { tabIndex: 0 });

export function clock(time, now) {
  const at = new Date(time), today = at.toDateString() === new Date(now).toDateString();
  const text = at.toLocaleString("en", { dateStyle: today ? undefined : "medium", timeStyle: "medium", hourCycle: "h23" });
  return Object.assign(element("time", "quiet", text), { dateTime: time, title: time });
}

export const waiterRow = (w, kinds = []) => keyed(w.Key, element("li", "",
  element("p", "", keyLink(w.Key),
    w.From && isKey(w.From, kinds) && element("span", "quiet", " from ", keyLink(w.From))),
  element("p", "quiet", `for ${span(Number(w.Age.rawJSON ?? w.Age))}`),
  element("p", "brief", w.Why, " ", element("span", "quiet", w.Next))));

// alongTrail returns the parts of a text that names some keys in their order, with a link for each.
function alongTrail(text, keys = []) {
  const parts = [];
  for (const key of keys) {
    const start = text.indexOf(` in ${key}`) + " in ".length;
    parts.push(text.slice(0, start), keyLink(key));
    text = text.slice(start + key.length);
  }
  return [...parts, text];
}

// leading returns the item whose buttons the headline has.
const leading = (e) => e.Hold?.Holder ?? (e.Pending?.[0].Stuck ? e.Pending[0] : null);

function headline(e) {
  const offers = [...(leading(e)?.Offers ?? []), ...(e.Offers ?? [])];
  const section = element("section", `card full ${tones[e.Status] ?? ""}`,
    element("div", "title", element("h2", "", e.Key), statusPill(e.Status)),
    element("p", "answer", element("b", "", ...alongTrail(e.Doing, e.Hold?.Trail)), " ",
      element("span", "why", e.Why), " ", e.Next),
    quiet(e.Parent && "It is a step of ", e.Parent && keyLink(e.Parent)),
    element("div", "notes", ...(e.Notes ?? []).map((note) => quiet(note))),
    buttons(offers, e.Operator) ?? quiet(offers.length > 0 && asSentence(e.ReadOnly)));
  return keyed("headline", Object.assign(section, { id: "headline" }));
}

function timeline(e) {
  const ends = (s) => [Date.parse(s.From), Date.parse(s.To ?? e.At)];
  const times = e.Steps.flatMap((step) => (step.Spans ?? []).flatMap(ends));
  const start = Math.min(...times), length = Math.max(1, Math.max(...times) - start);
  const bar = (s) => {
    const [from, to] = ends(s), node = element("span", s.To ? "" : "lasting");
    node.style.left = `${(99 * (from - start)) / length}%`;
    node.style.width = `${(99 * (to - from)) / length}%`;
    return node;
  };
  const rows = e.Steps.map((step) => {
    const spans = step.Spans ?? [], took = spans.map(ends).reduce((sum, [from, to]) => sum + to - from, 0);
    const stuck = e.Status === "stuck" && ["running", "undoing"].includes(step.Status);
    return element("li", stuck ? "grave" : (tones[step.Status] ?? "ahead"),
      element("p", "", element("b", "", step.Name), " ", element("small", "quiet", step.Sort), " ", step.Child && keyLink(step.Child)),
      element("span", "pill", step.Status),
      element("div", "track", ...spans.map(bar)),
      element("p", "took", ...(spans.length ? [clock(spans[0].From, e.At), " ", span(Math.max(0, took) * 1e6)] : [])),
      error(step.Failure));
  });
  return card("steps", "Steps", "full", element("ol", "", ...rows));
}

// items returns the card for the first of a number of pending items; false if there is none.
function items(e, kinds, id, title, first = [], count = first.length) {
  const rows = first.map((x) => keyed(x.ID, element("li", "",
    element("p", "title", element("span", `pill ${x.Stuck ? "grave" : ""}`, x.Sort), element("b", "", x.Type),
      x.From && element("span", "", "from ", sender(x.From, kinds)),
      x.To && element("span", "", "to ", sender(x.To, kinds)),
      x.Since && element("span", "quiet", "since ", clock(x.Since, e.At)),
      x.Until && element("span", "quiet", "until ", clock(x.Until, e.At))),
    (x.Why || x.Next) ? element("p", "", element("span", "why", x.Why), " ", x.Next) : null,
    "Result" in x && json(x.Result),
    element("details", "", element("summary", "quiet", "Id and fields"), quiet(`Id ${x.CallID ?? x.ID}`), json(x.Fields)),
    x !== leading(e) && buttons(x.Offers, e.Operator))));
  const more = count > rows.length && quiet(`And ${whole(count - rows.length)} more.`);
  return rows.length > 0 && card(id, title, "full items", element("ol", "", ...rows), more);
}

function hold(e, kinds) {
  const h = e.Hold, [steps, running, queued] = [h.StepCount, h.Running, h.Queued].map((n) => Number(n.rawJSON ?? n));
  return [
    items(e, kinds, "holder", "Held by", h.Holder && [h.Holder]),
    items(e, kinds, "drafts", "Held for transactions by", h.Drafts),
    items(e, kinds, "hold-steps", `Its steps: ${whole(steps)}, of which ${whole(running)} running`, h.Steps, steps),
    items(e, kinds, "queue", `Queued: ${whole(queued)}`, h.Queue, queued),
  ];
}

function collection(c) {
  const rows = (c.Rows ?? []).map((row) =>
    element("li", "", element("bdi", "", row.Key), element("code", "", row.Value)));
  const list = Object.assign(element("ol", "scroll", ...rows), { tabIndex: 0 });
  const title = `Rows of ${c.Name}: ${whole(Number(c.Len.rawJSON ?? c.Len))}`;
  return card(`rows-${c.Name}`, title, "full collection", rows.length > 0 && list, quiet(c.Note));
}

export const entityPage = (e, kinds) => [
  headline(e),
  e.Steps && timeline(e),
  ...(e.Hold ? hold(e, kinds) : []),
  e.Sent && card("sent", "Its commands that wait in other entities", "full",
    element("ol", "rows", ...e.Sent.map((w) => waiterRow(w)))),
  items(e, kinds, "pending", "Pending", e.Pending),
  card("history", "History", "full", e.History ? historyList(e, kinds) : quiet(e.NoHistory)),
  card("fields", "State", "full", e.State ? json(e.State) : quiet("It has none.")),
  ...(e.Collections ?? []).map(collection),
];
