// The work that has failed while nobody listened. The figures come with each overview. The items are read from the
// store, which may take a while, so only on request.

import { buttons } from "./actions.js";
import { size, whole } from "./charts.js";
import { $, asSentence, ask, element, keyed, patch } from "./dom.js";

let loads = 0; // so that a late answer does not replace a newer one

export function showKept({ Members, States }) {
  const total = (name) => Members.reduce((sum, m) => sum + (m.Status.Kept?.[name] ?? 0), 0);
  const figures = [
    [total("Waiting"), `waiting for a fix (${size(total("Bytes"))})`],
    [total("Keys"), total("Keys") === 1 ? "key held up" : "keys held up"],
    [total("Letters"), total("Letters") === 1 ? "dead letter" : "dead letters"],
    [total("Counted"), "lost, and only counted"],
  ].filter(([n]) => n > 0);
  $("kept").hidden = figures.length === 0;
  if ($("kept").hidden) showItems([], "");
  patch($("kept-figures"), figures.map(([n, text]) => element("p", "", element("b", "", whole(n)), ` ${text}`)));
  $("kept-form").hidden = !States;
  $("no-kept").hidden = States;
}

function row(x, operator) {
  const facts = [
    x.Origin && `from ${x.Origin}`,
    x.Position && `position ${x.Position}`,
    x.Lost && `${whole(x.Lost)} lost letters`,
    `since ${new Date(x.Since).toLocaleString()}`,
    `id ${x.ID}`,
  ];
  const waits = x.Sort === "event" || x.Sort === "timer";
  return keyed(x.ID, element("li", x.Sort,
    element("p", "title",
      element("span", `pill ${waits ? "grave" : "mild"}`, waits ? `waiting ${x.Sort}` : x.Sort),
      x.Key && element("bdi", "", element("b", "", x.Key)),
      x.Type && element("bdi", "", x.Type)),
    element("p", "quiet", ...facts.filter(Boolean).flatMap((fact, i) => [i > 0 && " · ", element("bdi", "", fact)])),
    x.Content && element("pre", "json", x.Content),
    x.Reason && element("p", "why", x.Reason),
    waits && !x.Reason && element("p", "quiet", "It waits behind other work of its key."),
    buttons(x.Offers, operator, { route: "kept", after: load })));
}

function showItems(rows, footer) {
  patch($("kept-items"), rows);
  $("kept-footer").textContent = footer;
}

async function load() {
  const own = ++loads, key = $("kept-key").value;
  try {
    const { Epoch, Items, More, Operator } = await ask(key ? `kept?key=${encodeURIComponent(key)}` : "kept");
    const end = More ? "There are more: name a key, or use sheaf pending." : Items.length ? "" : "There is none.";
    if (own === loads) showItems(Items.map((x) => row(x, Operator)), `As of epoch ${whole(Epoch)}. ${end}`);
  } catch (error) {
    if (own === loads) showItems([], asSentence(error.message));
  }
}

$("kept-form").onsubmit = (e) => {
  e.preventDefault();
  load();
};
